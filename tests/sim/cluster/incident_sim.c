/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/incident_sim.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/pod_facts.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

enum {
    CHANGES = 100,
    PAUSE_MS = 600,       /* Longest pause between two changes. */
    STABLE_MS = 15000,    /* shop/web has run this long when the event happens. */
    SCHEDULE_MS = 65000,  /* Wait before the event for a CronJob, which runs once a minute. */
    OVERLOAD_MS = 120000, /* A failure this soon after halving the replicas may be an overload. */
    STEP_MS = 20000,
    WAIT_MS = 200000, /* Timeout for an incident to start or end. */
    RUN_MS = 1000,    /* Run time of a broken program or a Job's program. */
    MEMORY_MIN = 32 << 20,
    ARENA_MAX = 64 << 20,
    WORD_MAX = 64
};

/* -- Programs ---------------------------------------------------------------------------------- */

static bool has_broken_word(const char *const *words)
{
    while (words != NULL && *words != NULL && strstr(*words, "broken") == NULL) {
        words++;
    }
    return words != NULL && *words != NULL;
}

static bool has_broken_part(
    const struct view *view, const char *resource, const char *name, const char *const path[2])
{
    const struct object_key key = object_key_of("", resource, "shop", name);
    const struct object *object = view_get(view, &key);
    struct bytes part =
        object == NULL ? bytes_of(NULL, 0) : object_peek_value(object, path[0], path[1]);

    return part.size > 0 && memmem(part.base, part.size, "broken", strlen("broken")) != NULL;
}

/* The simulated runtime has neither images nor files, so these come from the cluster's state. */
static bool is_broken(
    struct incident_sim *run, const struct runtime_container *asked, const char *pod)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    const struct object_key key = object_key_of("", "pods", "shop", pod);
    const struct object *object = view_get(view, &key);
    struct bytes spec = object == NULL ? bytes_of(NULL, 0) : object_body(object);

    return has_broken_word(asked->args) || has_broken_word(asked->env) ||
           (spec.size > 0 &&
               memmem(spec.base, spec.size, "/broken:", strlen("/broken:")) != NULL) ||
           has_broken_part(view, "configmaps", "files", (const char *[]){"data", "web.conf"});
}

static void on_container_found(void *data, const char *id, const char *path)
{
    struct simulated_node *node = data;
    struct incident_sim *run = node->kube->incidents;
    const char *folder = strstr(path, "shop_web");
    const struct runtime_paper_container *container;
    char pod[WORD_MAX], uid[WORD_MAX];

    if (folder == NULL || sscanf(folder, "shop_%63[^_]_%63[^/]", pod, uid) != 2) {
        return;
    }
    container = runtime_paper_container(node->paper, uid, "web");
    if (container == NULL || container->status.phase != RUNTIME_RUNNING ||
        strcmp(container->status.id, id) != 0 ||
        env_wall_ms(env_sim_host_env(node->host)) < container->status.started_ms + RUN_MS) {
        return;
    }
    if (container->asked.memory_max < MEMORY_MIN || run->is_out_of_memory) {
        runtime_paper_exit(node->paper, id, 128 + SIGKILL, SIGKILL, true);
    } else if (run->kills_one) {
        run->kills_one = false;
        runtime_paper_exit(node->paper, id, 128 + SIGTERM, SIGTERM, false);
    } else if (run->crashes_from_ms != 0 || is_broken(run, &container->asked, pod)) {
        runtime_paper_exit(node->paper, id, 1, 0, false);
    } else if (run->web.kind == KUBE_SIM_CRON_JOB) {
        runtime_paper_exit(node->paper, id, 0, 0, false);
    }
}

void incident_sim_act(struct simulated_node *node)
{
    agent_outputs(node->agent, on_container_found, node);
}

static int on_probe(void *data, const struct runtime_exec *exec, struct runtime_exec_io *io)
{
    (void)io;
    return ((const struct incident_sim *)data)->is_unready || has_broken_word(exec->command);
}

/* -- The history ------------------------------------------------------------------------------- */

static uint64_t revision_of(struct incident_sim *run)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);

    return view_stat(view)->revision;
}

static void make_changes(struct incident_sim *run, uint64_t count, bool may_roll)
{
    for (uint64_t i = 0; i < count; i++) {
        kube_sim_run(run->kube, 1 + dice_below(&run->dice, PAUSE_MS), true);
        incident_sim_change(run, may_roll);
    }
}

static void set_up(struct incident_sim *run, const struct kube_sim_scenario *scenario)
{
    struct kube_sim *kube = run->kube;

    run->web = (struct kube_sim_workload){.replicas = 1 + (int)dice_below(&run->dice, 3),
        .image = "web",
        .argument = "serve",
        .level = "info",
        .probe = "check",
        .cpu = "10m",
        .memory = "64Mi",
        .label = "front",
        .placement = "",
        .volume = ""};
    do {
        uint64_t choice = dice_below(&run->dice, KUBE_SIM_CRON_JOB + 3);

        run->web.kind =
            choice > KUBE_SIM_CRON_JOB ? KUBE_SIM_DEPLOYMENT : (enum kube_sim_kind)choice;
    } while ((scenario->kinds >> run->web.kind & 1) == 0);
    for (uint32_t i = 0; i < kube->options.nodes_count; i++) {
        runtime_paper_hide_images(kube->nodes[i].paper, "/missing:");
        runtime_paper_on_exec(kube->nodes[i].paper, on_probe, run);
    }
    kube_sim_run(kube, 5000, true);
    incident_sim_ask(run, "POST", "/api/v1/namespaces", "{'metadata':{'name':'shop'}}");
    production_profile_apply(kube, "shop");
    if (scenario->prepare != NULL) {
        scenario->prepare(run);
    }
    incident_sim_populate(run);
}

/*
 * Harmless changes to the pods of shop/web come early and get time to settle. One made just before
 * a failure would be indistinguishable from its cause.
 */
static void make_history(struct incident_sim *run, const struct kube_sim_scenario *scenario)
{
    uint64_t early = 10 + dice_below(&run->dice, 40), late = dice_below(&run->dice, 20);
    uint64_t between = dice_below(&run->dice, CHANGES - early - late);
    uint64_t stable_ms = run->web.kind == KUBE_SIM_CRON_JOB ? SCHEDULE_MS : 2 * STABLE_MS;

    make_changes(run, early, true);
    kube_sim_run(run->kube, run->is_halved ? OVERLOAD_MS : stable_ms, true);
    make_changes(run, late, false);
    run->after = revision_of(run);
    scenario->happen(run);
    run->until = revision_of(run);
    make_changes(run, between, false);
    if (scenario->restart != NULL) {
        scenario->restart(run);
    }
    make_changes(run, CHANGES - early - late - between, false);
}

/* -- The answer -------------------------------------------------------------------------------- */

/* Whether the incident concerns shop/web, its Service or its Jobs. */
static bool is_of_web(const struct doc *item)
{
    const struct doc *affected = tree_at(item, "affected");

    for (uint32_t i = 0; i < tree_count(affected); i++) {
        if (is_of_web(&affected->elements[i])) {
            return true;
        }
    }
    return text_begins(tree_text(tree_at(item, "workload"), "name"), "web");
}

/* Query the incidents. Returns the earliest of shop/web; `is_ongoing` skips those that ended. */
static const struct doc *ask(struct incident_sim *run, bool is_ongoing)
{
    const struct doc *items, *first = NULL;

    incident_sim_ask(run, "GET", "/record/incidents", "{}");
    items = tree_at(&run->client.answer, "items");
    for (uint32_t i = 0; i < tree_count(items); i++) {
        const struct doc *item = &items->elements[i];

        if (is_of_web(item) && (!is_ongoing || tree_at(item, "end") == NULL)) {
            first = item;
        }
    }
    return first;
}

static bool is_event(const struct incident_sim *run, const struct doc *change)
{
    uint64_t revision = (uint64_t)tree_int(tree_at(change, "who"), "revision");

    return text_is(tree_text(tree_at(change, "object"), "name"), run->name) &&
           revision > run->after && revision <= run->until;
}

static bool is_right(const struct incident_sim *run, const struct doc *item)
{
    const struct doc *cause = tree_at(item, "cause");

    return run->name == NULL ? cause == NULL : is_event(run, cause);
}

static bool is_listed(const struct incident_sim *run, const struct doc *item)
{
    FOR_EACH (change, tree_at(item, "cause") == NULL ? tree_at(item, "recentChanges") : NULL) {
        if (run->name != NULL && is_event(run, change)) {
            return true;
        }
    }
    return false;
}

static void print(const char *label, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = ARENA_MAX};

    CHECK(doc_json_encode(doc, DOC_JSON_COMPACT, &text) == ERR_OK);
    printf("  %s: %.*s\n", label, TEXT_OF(buffer_bytes(&text)));
}

/* -- Undo -------------------------------------------------------------------------------------- */

/* Whether the pod serves, and has done so since before the event without a restart. */
static bool is_unaffected(const struct incident_sim *run, const struct object *pod)
{
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    return kube_sim_is_serving(pod) && facts.restarts == 0 &&
           object_created_revision(pod) <= run->after;
}

/* Why a step of a rollback plan does harm; NULL if it does not. No request is ever denied here. */
static const char *find_harm(
    const struct incident_sim *run, const struct view *view, const struct doc *step)
{
    struct bytes action = tree_text(step, "action"), name = tree_text(step, "name"), app;
    bool deletes = text_is(action, "delete") || text_is(action, "replace"), is_loaded = false;
    const struct object *pod;
    struct view_list pods;

    if (text_is(tree_text(step, "group"), "rbac.authorization.k8s.io")) {
        return text_is(action, "delete") ? NULL : "grants a permission";
    }
    lookup_list(&pods, view, KIND_POD, tree_text(step, "namespace"));
    while ((pod = view_list_next(&pods)) != NULL) {
        bool is_own =
            object_peek_label(pod, bytes_of_string("app"), &app) && bytes_are_equal(app, name);
        struct bytes spec = object_peek_value(pod, "spec", NULL);

        /* The undo of a harmful creation is the deletion of that object. */
        if (deletes && kube_sim_is_serving(pod) &&
            (run->name == NULL || !text_is(name, run->name)) &&
            (is_own || (tree_text(step, "group").size == 0 &&
                           memmem(spec.base, spec.size, name.base, name.size) != NULL))) {
            return "deletes something in healthy use";
        }
        is_loaded |= is_own && !is_unaffected(run, pod);
    }
    return text_is(action, "restart") && !is_loaded ? "restarts pods that never loaded the value"
                                                    : NULL;
}

static void check_undo(struct incident_sim *run, const struct doc *offer)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->kube->plane);
    AUTO(buffer_deinit) struct buffer request = {.size_max = ARENA_MAX};
    const char *harm = NULL;

    if (tree_at(offer, "request") != NULL) {
        CHECK(doc_json_encode(tree_at(offer, "request"), DOC_JSON_COMPACT, &request) == ERR_OK);
        incident_sim_ask(run, "POST", "/record/rollback", "{'dryRun':true,%.*s",
            TEXT_OF(buffer_rest(&request, 1, SIZE_MAX)));
        FOR_EACH (step, tree_at(&run->client.answer, "changes")) {
            harm = harm != NULL ? harm : find_harm(run, view, step);
        }
    }
    if (harm != NULL) {
        oracle_report(
            run->kube->plane->oracle, "%.*s %s", TEXT_OF(tree_text(offer, "command")), harm);
    }
}

/* Check every undo of the last answer, whether or not its diagnosis is right. */
static void check_undos(struct incident_sim *run)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doc answer;

    CHECK(doc_copy(&run->client.answer, &arena, &answer) == ERR_OK);
    FOR_EACH (item, tree_at(&answer, "items")) {
        check_undo(run, tree_at(item, "cause.undo"));
    }
}

/* Apply the offered rollback. Returns whether the incidents end. */
static bool undo(struct incident_sim *run, const struct doc *offer)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = ARENA_MAX};

    CHECK(doc_json_encode(tree_at(offer, "request"), DOC_JSON_COMPACT, &request) == ERR_OK);
    incident_sim_ask(run, "POST", "/record/rollback", "%.*s", TEXT_OF(buffer_bytes(&request)));
    for (uint64_t waited_ms = 0; waited_ms < 3 * (uint64_t)WAIT_MS; waited_ms += STEP_MS) {
        kube_sim_run(run->kube, STEP_MS, true);
        if (ask(run, true) == NULL) {
            return true;
        }
    }
    print("not undone", ask(run, true));
    return false;
}

static struct incident_sim_result judge(struct incident_sim *run, bool undoes)
{
    struct incident_sim_result result = {.is_undone = true};
    const struct doc *first = NULL, *items, *offer;

    for (uint64_t waited_ms = 0; first == NULL && waited_ms < WAIT_MS; waited_ms += STEP_MS) {
        kube_sim_run(run->kube, STEP_MS, true);
        first = ask(run, false);
    }
    items = tree_at(&run->client.answer, "items");
    for (uint32_t i = 0; i < tree_count(items); i++) {
        const struct doc *item = &items->elements[i];

        result.incidents++;
        result.right += is_right(run, item);
        result.blamed += !is_right(run, item) && tree_at(item, "cause") != NULL;
        if (!is_right(run, item) || run->kube->options.is_verbose) {
            print(is_right(run, item) ? "right" : "wrong", item);
        }
    }
    result.is_first_right = first != NULL && is_right(run, first);
    result.is_first_listed = first != NULL && is_listed(run, first);
    check_undos(run);
    offer = tree_at(ask(run, false), "cause.undo");
    /* A failed Job stays failed, and a claim that was deleted comes back without its volume. */
    if (undoes && result.is_first_right && tree_at(offer, "request") != NULL &&
        run->web.kind != KUBE_SIM_CRON_JOB && run->web.volume[0] == '\0') {
        result.is_undone = undo(run, offer);
    }
    return result;
}

struct incident_sim_result incident_sim_run(
    const struct kube_sim_options *options, const struct kube_sim_scenario *scenario, bool undoes)
{
    struct incident_sim *run = calloc(1, sizeof *run);
    struct kube_sim *kube = kube_sim_create(options);
    struct incident_sim_result result;
    char profile[PROFILE_TEXT_SIZE];

    CHECK(run != NULL);
    arena_init(&run->client.arena, ARENA_MAX);
    run->kube = run->client.kube = kube;
    kube->rollback = &run->client;
    kube->incidents = run;
    run->dice.state = options->seed;
    set_up(run, scenario);
    make_history(run, scenario);
    result = judge(run, undoes);
    result.is_first_listed &= scenario->may_lack_evidence || run->has_unloaded_edit;
    if (sim_plane_fault(kube->plane) != NULL) {
        printf("  %s\n", sim_plane_fault(kube->plane));
        result = (struct incident_sim_result){0};
    }
    if (!result.is_first_right || result.right < result.incidents || !result.is_undone) {
        printf("seed %" PRIu64 " (%s): %s (kind %d): %u of %u incidents are right\n", options->seed,
            production_profile_describe(&kube->profile, profile), scenario->name,
            (int)run->web.kind, result.right, result.incidents);
    }
    kube_sim_destroy(&kube);
    arena_deinit(&run->client.arena);
    free(run);
    return result;
}
