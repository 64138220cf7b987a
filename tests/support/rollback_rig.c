/* SPDX-License-Identifier: Apache-2.0 */
#include "support/rollback_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/crew.h"
#include "controllers/roster.h"
#include "history/rollback/prediction/rollback_simulation.h"

enum { SALT_SIZE = 16, PROPOSALS_MAX = CREW_FLYING_MAX + REACTOR_DECISIONS_MAX, IDLE_TURNS = 4 };

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__, '\0').base)

struct rollback_rig rollback_rig;

/* -- Requests ---------------------------------------------------------------------------------- */

/* The URL of an object, or of its collection. */
static const char *url_of(const char *object, bool is_collection, struct bytes *out_name)
{
    struct bytes name = bytes_of_string(object), resource;
    const struct schema_kind *kind;

    assert_true(text_next(&name, '/', &resource));
    kind = schema_kind_named(resource);
    assert_non_null(kind);
    *out_name = name;
    return TEXT("/api%s%s/%s%s/%s%s%.*s%c", kind->group[0] == '\0' ? "" : "s/", kind->group,
        kind->version, kind->is_namespaced ? "/namespaces/shop" : "", kind->plural,
        is_collection ? "" : "/", is_collection ? 0 : (int)name.size, (const char *)name.base);
}

/* Send a request and assert its status code, unless `code` is 0. */
static void request(
    const char *method, const char *url, const char *headers, const char *body, unsigned code)
{
    struct api_answer *answer = &rollback_rig.answer;

    api_answer_deinit(answer);
    api_rig_request(&rollback_rig.api, method, url, headers, bytes_of_string(body), answer);
    if (code != 0 && answer->code != code) {
        fail_msg("%s %s: %.*s", method, url, TEXT_OF(buffer_bytes(&answer->text)));
    }
}

void rollback_rig_create(const char *object, const char *spec)
{
    struct bytes name;
    const char *url = url_of(object, true, &name);
    bool has_metadata = text_begins(bytes_of_string(spec), "metadata:");

    request("POST", url, "Content-Type: application/yaml\r\nUser-Agent: kubectl\r\n",
        has_metadata ? TEXT("{%s}%c", spec)
                     : TEXT("{metadata: {name: %.*s}, %s}%c", TEXT_OF(name), spec),
        201);
}

void rollback_rig_patch(const char *object, const char *patch)
{
    struct bytes name;

    request("PATCH", url_of(object, false, &name),
        "Content-Type: application/merge-patch+json\r\nUser-Agent: kubectl\r\n", patch, 200);
}

void rollback_rig_delete(const char *object)
{
    struct bytes name;

    request("DELETE", url_of(object, false, &name), "Content-Type: application/json\r\n",
        "{\"propagationPolicy\":\"Background\"}", 200);
    if (text_begins(bytes_of_string(object), "namespaces/")) {
        api_rig_run_for(&rollback_rig.api, 5000); /* Its controller waits that long. */
    }
}

const char *rollback_rig_field(const char *object, const char *path)
{
    struct bytes name;
    const struct doc *value;

    request("GET", url_of(object, false, &name), "", "", 0);
    if (rollback_rig.answer.code == 404) {
        return "absent";
    }
    value = tree_at(&rollback_rig.answer.doc, path);
    if (value != NULL && value->type == DOC_INT) {
        return TEXT("%lld%c", (long long)value->integer);
    }
    return value == NULL ? "" : TEXT("%.*s%c", TEXT_OF(doc_bytes(value)));
}

void rollback_rig_create_set(int replicas, const char *more)
{
    rollback_rig_create("statefulsets/db",
        TEXT("spec: {%s replicas: %d, selector: {matchLabels: {app: db}}, template: {metadata: "
             "{labels: {app: db}}, " ROLLBACK_RIG_POD "}, volumeClaimTemplates: [{metadata: {name: "
             "d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]}%c",
            more, replicas));
}

const char *rollback_rig_volume(const char *claim)
{
    const char *name =
        rollback_rig_field(TEXT("persistentvolumeclaims/%s%c", claim), "spec.volumeName");

    assert_true(text_begins(bytes_of_string(name), "pvc-"));
    return TEXT("persistentvolumes/%s%c", name);
}

/* -- Controllers ------------------------------------------------------------------------------- */

static struct {
    struct crew_proposal *proposal;
    struct bytes body;
    bool has_origin;
} proposals[PROPOSALS_MAX];
static uint32_t proposals_count;

static enum err propose(
    void *data, struct crew_proposal *proposal, const struct crew_origin *origin, struct bytes body)
{
    (void)data;
    assert_true(proposals_count < PROPOSALS_MAX);
    body = bytes_of(body.base + SALT_SIZE, body.size - SALT_SIZE);
    proposals[proposals_count].proposal = proposal;
    proposals[proposals_count].body = bytes_of(arena_copy(&rollback_rig.arena, body), body.size);
    proposals[proposals_count++].has_origin = origin->has_look;
    return ERR_OK;
}

static struct view *view(void *data)
{
    (void)data;
    return state_view(rollback_rig.api.state);
}

static uint64_t now(void *data)
{
    (void)data;
    return 0;
}

static void fill_random(void *data, void *base, size_t size)
{
    (void)data;
    env_random(rollback_rig.api.world.env, base, size);
}

static void on_failed(
    void *data, const struct reactor *reactor, struct bytes key, const char *what, enum err err)
{
    (void)data;
    (void)key;
    print_message("%s: %s: %s\n", reactor->name, what, err_text(err));
}

static void commit(struct crew *crew, uint32_t place, uint64_t now_ms)
{
    struct api_rig *api = &rollback_rig.api;
    struct state_entry entry = {.index = ++api->index,
        .first_revision = state_stat(api->state).revision + 1,
        .body = proposals[place].body,
        .has_origin = proposals[place].has_origin};
    uint32_t failed;
    enum err err;

    assert_int_equal(command_operation_count(entry.body, &entry.operations), ERR_OK);
    err = state_apply(api->state, &entry, &api->changes, &failed);
    api_rig_publish(api);
    crew_applied(crew, &api->changes, entry.index);
    crew_answered(proposals[place].proposal, err, true, entry.index, now_ms);
}

void rollback_rig_settle(void)
{
    static const struct crew_ops ops = {.propose = propose,
        .view = view,
        .now = now,
        .random = fill_random,
        .on_failed = on_failed};
    static const struct reactor *const reactors[] = {&rollback_simulation_node,
        &account_secret_reactor, &deployment_reactor, &garbage_reactor, &job_reactor,
        &namespace_content_reactor, &replicaset_reactor, &scheduler_reactor,
        &service_account_reactor, &statefulset_reactor, &volume_claims_reactor,
        &volume_ephemeral_reactor, &volume_phase_reactor, &volume_trash_reactor};
    AUTO(crew_destroy) struct crew *crew = NULL;
    uint64_t now_ms = env_wall_ms(rollback_rig.api.world.env);

    assert_int_equal(
        crew_create(reactors, sizeof reactors / sizeof reactors[0], &ops, NULL, &crew), ERR_OK);
    crew_begin_dry_run(crew);
    crew_miss(crew); /* Forces a full resync. */
    for (int idle = 0; idle < IDLE_TURNS;) {
        bool is_busy = crew_turn(crew, now_ms) <= now_ms || proposals_count > 0;

        for (uint32_t i = 0; i < proposals_count; i++) {
            commit(crew, i, now_ms);
        }
        proposals_count = 0;
        idle = is_busy ? 0 : idle + 1;
        now_ms += is_busy ? 0 : 500; /* Let back-offs expire. */
    }
    api_rig_run_for(&rollback_rig.api, 1);
}

/* -- Rollbacks --------------------------------------------------------------------------------- */

void rollback_rig_mark(void)
{
    rollback_rig_settle();
    api_rig_keep_past(&rollback_rig.api, 0);
}

void rollback_rig_ask(const char *members, unsigned code)
{
    rollback_rig_post("rollback",
        TEXT("\"to\":%llu%s%s%c", (unsigned long long)view_stat(rollback_rig.api.past)->revision,
            members[0] == '\0' ? "" : ",", members),
        code);
}

void rollback_rig_post(const char *place, const char *members, unsigned code)
{
    const char *user = rollback_rig.user;

    request("POST", TEXT("/record/%s%c", place),
        user == NULL ? "" : TEXT("Impersonate-User: %s\r\n%c", user), TEXT("{%s}%c", members),
        code);
}

const char *rollback_rig_listed(const char *list)
{
    const struct doc *items = tree_at(&rollback_rig.answer.doc, list);
    const char *text = "";

    assert_non_null(items);
    for (uint32_t i = 0; i < items->count; i++) {
        const struct doc *item = &items->elements[i];

        text = TEXT("%s%s%.*s%.*s %.*s/%.*s%c", text, i > 0 ? ", " : "",
            TEXT_OF(tree_text(item, "action")), TEXT_OF(tree_text(item, "effect")),
            TEXT_OF(tree_text(item, "kind")), TEXT_OF(tree_text(item, "name")));
    }
    return text;
}

bool rollback_rig_says(const char *text)
{
    const struct buffer *answer = &rollback_rig.answer.text;

    return memmem(answer->base, answer->size, text, strlen(text)) != NULL;
}

void rollback_rig_add_tenant(const char *rules)
{
#define BINDING(kind, name)                                                                        \
    "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: " kind ", name: '" name "'}, subjects: " \
    "[{apiGroup: rbac.authorization.k8s.io, kind: User, name: tenant}]"
    rollback_rig_create("clusterrolebindings/tenant", BINDING("ClusterRole", "reckon:rollback"));
    rollback_rig_create("roles/tenant", TEXT("rules: [%s]%c", rules));
    rollback_rig_create("rolebindings/tenant", BINDING("Role", "tenant"));
    rollback_rig.user = "tenant";
}

/* -- Life cycle -------------------------------------------------------------------------------- */

int rollback_rig_setup(void **cmocka_state)
{
    (void)cmocka_state;
    rollback_rig = (struct rollback_rig){0};
    arena_init(&rollback_rig.arena, 64 << 20);
    api_rig_init_simulated(&rollback_rig.api);
    rollback_rig.api.has_log = true;
    api_rig_make_cluster(&rollback_rig.api);
    api_rig_make_namespace(&rollback_rig.api, "shop");
    rollback_rig_create("nodes/n",
        "metadata: {name: 'n', labels: {kubernetes.io/hostname: 'n'}}, status: {allocatable: {cpu: "
        "'8', memory: 8Gi, pods: '100'}, conditions: [{type: Ready, status: 'True'}]}");
    rollback_rig_patch("nodes/n", "{\"spec\":{\"taints\":null}}");
    rollback_rig_settle();
    return 0;
}

int rollback_rig_teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_answer_deinit(&rollback_rig.answer);
    api_rig_deinit(&rollback_rig.api);
    arena_deinit(&rollback_rig.arena);
    return 0;
}
