/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/object_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/url.h"
#include "base/auto.h"
#include "schema/tree.h"

enum { WORK_MAX = 64 << 10, TARGET_MAX = 1024, AGAIN_MS = 100, TRIES_MAX = 5 };

struct object_source {
    struct env *env;
    struct api_client *client;
    struct content_watch *watch;
    struct list fetches;
};

struct fetch {
    struct list link;
    struct object_source *source;
    struct api_request *request;
    struct env_timer *timer; /* Asks again; NULL until then. */
    unsigned tries;
    volumes_answer_fn on_answered;
    void *data;
    enum volumes_kind kind;
    char namespace[64];
    char name[256];
};

/* In the order of enum volumes_kind. */
static const struct {
    const char *word;   /* In errors. */
    const char *group;  /* Of its path. */
    const char *plural; /* The same. */
    bool has_namespace;
} kinds[] = {{"configmap", "/api/v1", "/configmaps/", true},
    {"secret", "/api/v1", "/secrets/", true},
    {"runtimeclass.node.k8s.io", "/apis/node.k8s.io/v1", "/runtimeclasses/", false},
    {"persistentvolumeclaim", "/api/v1", "/persistentvolumeclaims/", true},
    {"persistentvolume", "/api/v1", "/persistentvolumes/", false},
    {"csidriver.storage.k8s.io", "/apis/storage.k8s.io/v1", "/csidrivers/", false},
    {"volumeattachment.storage.k8s.io", "/apis/storage.k8s.io/v1", "/volumeattachments/", false},
    {"secret", "/api/v1", "/secrets/", true},
    {"serviceaccount", "/api/v1", "/serviceaccounts/", true}};

static void ask_again(void *data);

static void free_fetch(struct fetch *fetch)
{
    env_timer_destroy(&fetch->timer);
    free(fetch);
}

/* The server may not know yet that the pod is here, of which this node was told by another one, and
 * refuse what only nodes with such pods may see. */
static bool wait_for_server(struct fetch *fetch, const struct api_outcome *outcome)
{
    if (outcome->result != ERR_FORBIDDEN || fetch->kind == VOLUMES_TOKEN ||
        ++fetch->tries == TRIES_MAX ||
        (fetch->timer == NULL &&
            env_timer_create(fetch->source->env, ask_again, fetch, &fetch->timer) != ERR_OK)) {
        return false;
    }
    env_timer_start(fetch->timer, AGAIN_MS, 0);
    return true;
}

static void on_fetched(void *data, const struct api_outcome *outcome)
{
    struct fetch *fetch = data;
    struct error error = {0};

    fetch->request = NULL;
    if (wait_for_server(fetch, outcome)) {
        return;
    }
    if (outcome->result == ERR_OK || outcome->result == ERR_NOT_FOUND) {
        const struct volumes_ask ask = {
            .kind = fetch->kind, .namespace = fetch->namespace, .name = fetch->name};
        content_watch_note(
            fetch->source->watch, &ask, outcome->result == ERR_OK ? outcome->doc : NULL);
    }
    if (outcome->result == ERR_NOT_FOUND) {
        error_set(
            &error, ERR_NOT_FOUND, "%s \"%s\" not found", kinds[fetch->kind].word, fetch->name);
    } else if (outcome->result != ERR_OK) {
        error_set(&error, outcome->result, "%s", outcome->text);
    } else if (outcome->doc == NULL) {
        error_set(&error, ERR_PROTOCOL, "the server's response has no body");
    }
    list_remove(&fetch->link);
    fetch->on_answered(fetch->data, &error, outcome->doc);
    free_fetch(fetch);
}

/* A TokenRequest bound to the pod. */
static struct doc make_token_request(struct tree *tree, const struct volumes_ask *ask)
{
    struct doc body = doc_object();
    struct doc spec = doc_object();
    struct doc audiences = doc_array();
    struct doc bound = doc_object();

    if (ask->audience != NULL && ask->audience[0] != '\0') {
        tree_append(tree, &audiences, doc_text(ask->audience));
    }
    tree_set(tree, &bound, "kind", doc_text("Pod"));
    tree_set(tree, &bound, "apiVersion", doc_text("v1"));
    tree_set(tree, &bound, "name", doc_text(ask->pod_name));
    tree_set(tree, &bound, "uid", doc_text(ask->pod_uid));
    tree_set(tree, &spec, "audiences", audiences);
    tree_set(tree, &spec, "expirationSeconds", doc_int(ask->expiration_seconds));
    tree_set(tree, &spec, "boundObjectRef", bound);
    tree_set(tree, &body, "apiVersion", doc_text("authentication.k8s.io/v1"));
    tree_set(tree, &body, "kind", doc_text("TokenRequest"));
    tree_set(tree, &body, "spec", spec);
    return body;
}

/* Names are what pods say: nothing in them may become another part of the request. */
static enum err make_target(const struct volumes_ask *ask, struct buffer *out)
{
    bool has_namespace = kinds[ask->kind].has_namespace;
    const char *before = kinds[ask->kind].group, *plural = kinds[ask->kind].plural;
    const char *end = ask->kind == VOLUMES_TOKEN ? "/token" : "";
    enum err err = buffer_append(out, before, strlen(before));

    if (err == ERR_OK && has_namespace) {
        err = buffer_append(out, "/namespaces/", strlen("/namespaces/"));
    }
    if (err == ERR_OK && has_namespace) {
        err = url_escape(bytes_of_string(ask->namespace), out);
    }
    if (err == ERR_OK) {
        err = buffer_append(out, plural, strlen(plural));
    }
    if (err == ERR_OK) {
        err = url_escape(bytes_of_string(ask->name), out);
    }
    return err == ERR_OK ? buffer_append(out, end, strlen(end) + 1) : err;
}

static void ask_again(void *data)
{
    struct fetch *fetch = data;
    const struct volumes_ask ask = {
        .kind = fetch->kind, .namespace = fetch->namespace, .name = fetch->name};
    AUTO(buffer_deinit) struct buffer target = {0};
    struct api_ask request = {.method = "GET", .on_answered = on_fetched, .data = fetch};
    enum err err;

    buffer_init(&target, TARGET_MAX);
    err = make_target(&ask, &target);
    request.target = (const char *)target.base;
    if (err == ERR_OK) {
        err = api_client_ask(fetch->source->client, &request, &fetch->request);
    }
    if (err != ERR_OK) {
        on_fetched(fetch, &(struct api_outcome){.result = err, .text = err_text(err)});
    }
}

void object_source_fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *answer_data)
{
    struct object_source *source = data;
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer target = {0};
    struct fetch *fetch = calloc(1, sizeof *fetch);
    bool is_token = ask->kind == VOLUMES_TOKEN;
    struct error error = {0};
    struct doc body = doc_object();
    struct tree tree;
    enum err err = fetch == NULL ? ERR_NO_MEMORY : ERR_OK;

    arena_init(&arena, WORK_MAX);
    tree_init(&tree, &arena);
    buffer_init(&target, TARGET_MAX);
    err = err != ERR_OK ? err : make_target(ask, &target);
    if (is_token) {
        body = make_token_request(&tree, ask);
        err = err != ERR_OK ? err : tree.err;
    }
    if (err == ERR_OK) {
        struct api_ask request = {.method = is_token ? "POST" : "GET",
            .target = (const char *)target.base,
            .body = is_token ? &body : NULL,
            .on_answered = on_fetched,
            .data = fetch};
        fetch->on_answered = on_answered;
        fetch->data = answer_data;
        fetch->source = source;
        fetch->kind = ask->kind;
        snprintf(fetch->namespace, sizeof fetch->namespace, "%s",
            ask->namespace == NULL ? "" : ask->namespace);
        snprintf(fetch->name, sizeof fetch->name, "%s", ask->name);
        list_push_back(&source->fetches, &fetch->link);
        err = api_client_ask(source->client, &request, &fetch->request);
        if (err != ERR_OK) {
            list_remove(&fetch->link);
        }
    }
    if (err != ERR_OK) {
        free(fetch);
        error_set(&error, err, "%s", err_text(err));
        on_answered(answer_data, &error, NULL);
    }
}

enum err object_source_create(struct env *env, struct api_client *client,
    content_changed_fn on_changed, void *data, struct object_source **out_source)
{
    struct object_source *source = calloc(1, sizeof *source);
    enum err err = source == NULL
                       ? ERR_NO_MEMORY
                       : content_watch_create(env, client, on_changed, data, &source->watch);

    if (err != ERR_OK) {
        free(source);
        return err;
    }
    source->env = env;
    source->client = client;
    list_init(&source->fetches);
    *out_source = source;
    return ERR_OK;
}

void object_source_destroy(struct object_source **pointer)
{
    struct object_source *source = *pointer;
    struct list *link;

    *pointer = NULL;
    if (source == NULL) {
        return;
    }
    while ((link = list_pop_front(&source->fetches)) != NULL) {
        struct fetch *fetch = LIST_ITEM(link, struct fetch, link);
        api_client_cancel(source->client, &fetch->request);
        free_fetch(fetch);
    }
    content_watch_destroy(&source->watch);
    free(source);
}
