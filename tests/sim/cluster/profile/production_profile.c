/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/profile/production_profile.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "sim/cluster/kube_sim.h"
#include "sim/cluster/profile/blocking_request.h"
#include "sim/cluster/profile/profile_webhook.h"
#include "support/dice.h"

enum { FILE_MAX = 32 << 10, ARENA_MAX = 1 << 20, UPGRADE_MS_MAX = 50000 };

/* Budgets are rare, because a pod that also has a budget of the random users cannot be evicted. */
static const struct {
    const char *label;
    unsigned percent;
} parts[PROFILE_PARTS] = {
    [PROFILE_QUOTA] = {"quota", 60},
    [PROFILE_LIMITS] = {"limits", 40},
    [PROFILE_POD_SECURITY] = {"pod-security", 50},
    [PROFILE_NETWORK_POLICIES] = {"network-policies", 50},
    [PROFILE_BUDGETS] = {"budgets", 25},
    [PROFILE_ADMISSION_POLICY] = {"admission-policy", 50},
    [PROFILE_WEBHOOK] = {"webhook", 35},
};

static bool happens(struct dice *dice, unsigned percent)
{
    return dice_below(dice, 100) < percent;
}

struct production_profile production_profile_draw(uint64_t seed, enum profile_scope scope)
{
    struct dice dice = {.state = ~seed}; /* The incidents simulation starts its own at `seed`. */
    struct production_profile profile = {0};

    if (scope == PROFILE_SCOPE_NONE) {
        return profile;
    }
    for (int part = 0; part < PROFILE_PARTS; part++) {
        profile.has[part] = happens(&dice, parts[part].percent);
    }
    profile.has_previous_level = happens(&dice, 25);
    if (profile.has_previous_level && happens(&dice, 50)) {
        profile.upgrade_ms = 1 + dice_below(&dice, UPGRADE_MS_MAX);
    }
    if (scope == PROFILE_SCOPE_ALL) {
        profile.has_burst = happens(&dice, 20);
        profile.has_early_burst = profile.has_burst && happens(&dice, 30);
        profile.has_tight_quota = happens(&dice, 35);
    } else if (scope == PROFILE_SCOPE_BURSTS) {
        profile.has_burst = happens(&dice, 10); /* A burst costs as much as the rest of a run. */
    }
    return profile;
}

/* -- The file ---------------------------------------------------------------------------------- */

static struct doc read_documents(struct arena *arena)
{
    FILE *file = fopen(TESTS_DIR "/profile/production.yaml", "r");
    uint8_t *text = arena_alloc(arena, FILE_MAX);
    struct doc documents;
    size_t size;

    CHECK(file != NULL);
    CHECK(text != NULL);
    size = fread(text, 1, FILE_MAX, file);
    CHECK(feof(file));
    CHECK(fclose(file) == 0);
    CHECK(doc_yaml_read_all(bytes_of(text, size), arena, &documents, NULL, NULL) == ERR_OK);
    return documents;
}

static enum profile_part part_of(const struct doc *document)
{
    const struct bytes label = tree_text(GET(document, Object.metadata.labels), PROFILE_PART_LABEL);
    int part = 0;

    while (part < PROFILE_PARTS && !text_is(label, parts[part].label)) {
        part++;
    }
    CHECK(part < PROFILE_PARTS); /* A new part needs a line in `parts`. */
    return (enum profile_part)part;
}

static const struct schema_kind *kind_of(const struct doc *document)
{
    struct bytes version = tree_text(document, "apiVersion"), group = {0};
    const struct schema_kind *kind;

    if (memchr(version.base, '/', version.size) != NULL) {
        CHECK(text_next(&version, '/', &group));
    }
    kind = schema_kind_find(group, version, tree_text(document, "kind"));
    CHECK(kind != NULL);
    return kind;
}

/* -- Creating the objects ---------------------------------------------------------------------- */

static void use_simulated_webhook(struct tree *tree, struct doc *configuration)
{
    struct doc *webhooks = tree_member(configuration, "webhooks");

    for (uint32_t i = 0; i < tree_count(webhooks); i++) {
        tree_set(tree, tree_member(&webhooks->elements[i], "clientConfig"), "url",
            doc_text(PROFILE_WEBHOOK_URL));
    }
}

/* Send the document if its scope is `namespace`; NULL stands for the cluster. */
static void send_document(
    struct kube_sim *kube, struct tree *tree, struct doc *document, const char *namespace)
{
    const struct schema_kind *kind = kind_of(document);
    const bool is_labels = kind->builtin == KIND_NAMESPACE;
    struct bytes target;

    if ((kind->is_namespaced || is_labels) != (namespace != NULL)) {
        return;
    }
    if (is_labels) {
        tree_set(tree, tree_member(document, "metadata"), "name", doc_text(namespace));
        target = text_format(tree->arena, "/api/v1/namespaces/%s", namespace);
    } else {
        use_simulated_webhook(tree, document);
        target =
            text_format(tree->arena, "%s%s/%s%s%s/%s", kind->group[0] == '\0' ? "/api" : "/apis/",
                kind->group, kind->version, namespace == NULL ? "" : "/namespaces/",
                namespace == NULL ? "" : namespace, kind->plural);
    }
    CHECK(tree->err == ERR_OK);
    blocking_request_send(kube, is_labels ? "PATCH" : "POST", (const char *)target.base, document);
}

static void send_documents(struct kube_sim *kube, const char *namespace)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct tree tree = {.arena = &arena};
    const struct doc documents = read_documents(&arena);

    for (uint32_t i = 0; i < documents.count; i++) {
        if (kube->profile.has[part_of(&documents.elements[i])]) {
            send_document(kube, &tree, &documents.elements[i], namespace);
        }
    }
}

void production_profile_install(struct kube_sim *kube)
{
    kube->is_calm = true;
    kube->are_users_paused = true;
    send_documents(kube, NULL);
    send_documents(kube, "default");
    if (kube->profile.has_tight_quota) {
        const unsigned pods = 4 + (unsigned)kube_sim_random(kube, 16);
        const unsigned millicores = 500 + (unsigned)kube_sim_random(kube, 2000);

        blocking_request_format(kube, "POST", "/api/v1/namespaces/default/resourcequotas",
            "{metadata: {name: tight}, spec: {hard: {pods: '%u', requests.cpu: %um}}}", pods,
            millicores);
    }
    kube->are_users_paused = false;
}

void production_profile_apply(struct kube_sim *kube, const char *namespace)
{
    send_documents(kube, namespace);
}

/* -- The result line --------------------------------------------------------------------------- */

static void add_word(char *text, bool is_wanted, const char *word)
{
    const size_t size = strlen(text);

    if (is_wanted) {
        (void)snprintf(text + size, PROFILE_TEXT_SIZE - size, "%s%s", size > 0 ? " " : "", word);
    }
}

const char *production_profile_describe(
    const struct production_profile *profile, char out_text[PROFILE_TEXT_SIZE])
{
    out_text[0] = '\0';
    for (int part = 0; part < PROFILE_PARTS; part++) {
        add_word(out_text, profile->has[part], parts[part].label);
    }
    add_word(out_text, profile->has_tight_quota, "tight-quota");
    add_word(out_text, profile->has_burst, profile->has_early_burst ? "early-burst" : "burst");
    add_word(out_text, profile->has_previous_level,
        profile->upgrade_ms != 0 ? "upgrade" : "previous-level");
    add_word(out_text, out_text[0] == '\0', "bare");
    return out_text;
}
