/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon rollback: objects become what they were, all at once.
 */
#include "cli/history/rollback_command.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "cli/history/kubectl_call.h"
#include "cli/shown_print.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "server/data_dir.h"

enum { REQUEST_MAX = 8 << 20, ARENA_MAX = 256 << 20, LINE_MAX = 4096 };

struct rollback {
    const struct arguments *arguments;
    const char *name; /* Of the subcommand. */
    struct kubectl_call call;
    struct arena arena;
    struct tree tree;
    struct doc changes; /* What the file of --plan says; null: it names a dry run, if anything. */
    struct error error;
};

/* -- What is asked for ------------------------------------------------------------------------- */

/* The object that "TYPE/NAME" means. */
static enum err read_object(struct rollback *rollback, const char *typed, struct doc *out_object)
{
    struct tree *tree = &rollback->tree;
    struct bytes name = bytes_of_string(typed), type;
    const struct schema_kind *kind;
    struct bytes namespace = {0};
    enum err err = ERR_OK;

    if (!text_next(&name, '/', &type) || name.size == 0) {
        return error_set(&rollback->error, ERR_INVALID,
            "\"%.200s\" is none of TYPE/NAME, such as deploy/web or ns/shop", typed);
    }
    kind = schema_kind_named(type);
    if (kind == NULL) {
        return error_set(&rollback->error, ERR_INVALID, "there is no type \"%.*s\"",
            type.size < 100 ? (int)type.size : 100, (const char *)type.base);
    }
    if (kind->is_namespaced && rollback->arguments->namespace != NULL) {
        namespace = bytes_of_string(rollback->arguments->namespace);
    } else if (kind->is_namespaced) {
        err =
            kubectl_call_namespace(&rollback->call, &rollback->arena, &namespace, &rollback->error);
    }
    *out_object = doc_object();
    tree_set_some(tree, out_object, "group", bytes_of_string(kind->stored_group));
    tree_set(tree, out_object, "resource", doc_text(kind->plural));
    tree_set_some(tree, out_object, "namespace", namespace);
    tree_set(tree, out_object, "name", doc_string(name));
    return err;
}

/* An object of a request, as an answer names it. */
static struct doc object_of(struct tree *tree, const struct doc *named)
{
    static const char *const parts[] = {"group", "resource", "namespace", "name"};
    struct doc object = doc_object();

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        tree_set_some(tree, &object, parts[i], tree_text(named, parts[i]));
    }
    return object;
}

static bool is_session(const char *text)
{
    return text[strspn(
               text, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_.")] == '\0';
}

/* What one command of kubectl did: its objects, the moment before it, and the one behind. */
static enum err read_session(
    struct rollback *rollback, const char *session, struct doc *request, struct doc *objects)
{
    struct tree *tree = &rollback->tree;
    struct bytes path =
        text_format(&rollback->arena, "/record/history?limit=10000&session=%s%c", session, '\0');
    const struct doc *items;
    int64_t first = INT64_MAX, last = 0;
    struct doc history;
    enum err err;

    if (!is_session(session) || path.size == 0) {
        return error_set(&rollback->error, ERR_INVALID, "--session: \"%.100s\" is none", session);
    }
    err = kubectl_call_raw(&rollback->call, (const char *)path.base, bytes_of(NULL, 0),
        &rollback->arena, &history, &rollback->error);
    if (err != ERR_OK) {
        return err;
    }
    items = tree_at(&history, "items");
    for (uint32_t i = 0; i < tree_count(items); i++) {
        struct doc object = object_of(tree, tree_at(&items->elements[i], "object"));
        int64_t revision = tree_int(tree_at(&items->elements[i], "who"), "revision");
        first = revision < first ? revision : first;
        last = revision > last ? revision : last;
        if (!tree_has(objects, &object)) {
            tree_append(tree, objects, object);
        }
    }
    if (objects->count == 0) {
        return error_set(&rollback->error, ERR_NOT_FOUND,
            "--session: nothing is known of \"%s\", as far as the log is kept", session);
    }
    tree_set(tree, request, "to", doc_int(first - 1));
    tree_set(tree, request, "until", doc_int(last));
    return ERR_OK;
}

/* --plan names what a dry run has shown, or a file that `reckon diff -o plan` has written. */
static enum err read_plan(struct rollback *rollback)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = REQUEST_MAX};
    const char *plan = rollback->arguments->plan;
    struct bytes copy;
    enum err err = plan == NULL ? ERR_NOT_FOUND : env_posix_create(&env);

    if (err == ERR_OK) {
        err = data_dir_read_path(env, plan, &text, &rollback->error);
    }
    /* By itself it can only be a file. */
    if (err == ERR_NOT_FOUND && (plan == NULL || rollback->arguments->operands_count > 0 ||
                                    rollback->arguments->all || rollback->arguments->session)) {
        rollback->error = (struct error){0};
        return ERR_OK;
    }
    if (err != ERR_OK) {
        return err;
    }
    copy = bytes_of(arena_copy(&rollback->arena, buffer_bytes(&text)), text.size);
    err = copy.base == NULL
              ? ERR_NO_MEMORY
              : doc_json_decode(copy, &rollback->arena, &rollback->changes, &rollback->error);
    error_prefix(&rollback->error, "%s", plan);
    return err;
}

static bool has_changes(const struct rollback *rollback)
{
    return rollback->changes.type != DOC_NULL;
}

static enum err make_request(struct rollback *rollback, bool only_gone, struct buffer *out)
{
    const struct arguments *arguments = rollback->arguments;
    const struct {
        const char *name;
        bool value;
    } switches[] = {
        {"dryRun", arguments->dry_run},
        {"keepNew", arguments->keep_new},
        {"replace", arguments->replace},
        {"restart", arguments->restart},
        {"deleteData", arguments->delete_data},
        {"onlyGone", only_gone},
    };
    struct tree *tree = &rollback->tree;
    struct doc request = doc_object(), objects = doc_array(), object;
    enum err err = ERR_OK;

    if (arguments->moment != NULL) {
        tree_set(tree, &request, "to", doc_text(arguments->moment));
    }
    if (has_changes(rollback)) {
        tree_set(tree, &request, "changes", rollback->changes);
    } else if (arguments->plan != NULL) {
        tree_set(tree, &request, "plan", doc_text(arguments->plan));
    }
    for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
        if (switches[i].value) {
            tree_set(tree, &request, switches[i].name, doc_bool(true));
        }
    }
    if (arguments->session != NULL) {
        err = read_session(rollback, arguments->session, &request, &objects);
    } else if (arguments->operands_count > 0) {
        err = read_object(rollback, arguments->operands[0], &object);
        tree_append(tree, &objects, object);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (objects.count > 0) {
        tree_set(tree, &request, "objects", objects);
    }
    err = tree->err == ERR_OK ? doc_json_encode(&request, DOC_JSON_COMPACT, out) : tree->err;
    return err == ERR_OK ? ERR_OK : error_set(&rollback->error, err, "%s", err_text(err));
}

/* -- What comes back --------------------------------------------------------------------------- */

static bool is_whole_cluster(const struct rollback *rollback)
{
    return rollback->arguments->operands_count == 0;
}

/* "configmap/settings", with its namespace where there are several. */
static struct bytes name_of(struct rollback *rollback, const struct doc *change)
{
    struct bytes namespace = tree_text(change, "namespace");
    bool has_namespace = is_whole_cluster(rollback) && namespace.size > 0;

    return text_format(&rollback->arena, "%.*s/%.*s%s%.*s", TEXT_OF(tree_text(change, "kind")),
        TEXT_OF(tree_text(change, "name")), has_namespace ? " -n " : "",
        has_namespace ? (int)namespace.size : 0, (const char *)namespace.base);
}

/* What people should know of a change. */
static struct bytes words_of(struct rollback *rollback, const struct doc *change)
{
    struct bytes words = tree_text(change, "words"), why = tree_text(change, "why");
    const struct doc *readers = tree_at(change, "keptBy");
    struct bytes text = text_format(&rollback->arena, "%.*s%s%.*s", TEXT_OF(words),
        words.size > 0 && why.size > 0 ? "; " : "", TEXT_OF(why));

    if (text_is(tree_text(change, "action"), "delete")) {
        return bytes_of_string(has_changes(rollback) ? "" : "made since");
    }
    for (uint32_t i = 0; i < tree_count(readers); i++) {
        text = text_format(&rollback->arena, "%.*s%s%.*s", TEXT_OF(text),
            i == 0 ? "\n          kept until they begin anew by: pod/" : ", pod/",
            TEXT_OF(doc_bytes(&readers->elements[i])));
    }
    return text;
}

static void print_changes(struct rollback *rollback, const struct doc *changes)
{
    size_t width = 0;

    for (uint32_t i = 0; i < tree_count(changes); i++) {
        size_t size = name_of(rollback, &changes->elements[i]).size;
        width = size > width ? size : width;
    }
    for (uint32_t i = 0; i < tree_count(changes); i++) {
        const struct doc *change = &changes->elements[i];
        struct bytes name = name_of(rollback, change);
        struct bytes words = words_of(rollback, change);
        printf("%-8.*s  ", TEXT_OF(tree_text(change, "action")));
        shown_text_print(stdout, name, false);
        if (words.size > 0) {
            printf("%*s", (int)(width - name.size) + 2, "");
            shown_text_print(stdout, words, true);
        }
        printf("\n");
    }
}

/* The command that does what was shown. */
static void print_command(const struct rollback *rollback, const struct doc *answer)
{
    const struct arguments *arguments = rollback->arguments;
    const struct {
        const char *name, *value;
    } texts[] = {
        {" -n ", arguments->namespace},
        {" --kubeconfig ", arguments->login},
        {" --context ", arguments->context},
    };
    const struct {
        const char *name;
        bool is_given;
    } switches[] = {
        {" --keep-new", arguments->keep_new},
        {" --replace", arguments->replace},
        {" --restart", arguments->restart},
    };

    printf("reckon %s", rollback->name);
    if (has_changes(rollback)) {
        printf(" --plan %s\n", arguments->plan);
        return;
    }
    printf(" ");
    if (arguments->session != NULL) {
        printf("--session %s", arguments->session);
    } else {
        printf("%s --to %lld", arguments->operands_count > 0 ? arguments->operands[0] : "--all",
            (long long)tree_int(answer, "to"));
    }
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i].value != NULL) {
            printf("%s%s", texts[i].name, texts[i].value);
        }
    }
    for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
        printf("%s", switches[i].is_given ? switches[i].name : "");
    }
    printf(" --plan %.*s\n", TEXT_OF(tree_text(answer, "plan")));
}

static void print_summary(const struct rollback *rollback, const struct doc *answer)
{
    uint32_t count = tree_count(tree_at(answer, "changes"));
    long long restarts = (long long)tree_int(answer, "restarts");
    long long refused = (long long)tree_int(answer, "refused");

    if (has_changes(rollback) && count == 0) {
        printf("Nothing to do: all is as the plan says.\n");
        return;
    }
    if (count == 0) {
        printf("Nothing to do: all is as of revision %lld, %.*s.\n",
            (long long)tree_int(answer, "to"), TEXT_OF(tree_text(answer, "time")));
        return;
    }
    printf("%u change%s ", count, count == 1 ? "" : "s");
    if (has_changes(rollback)) {
        printf("that the plan says; ");
    } else {
        printf("to what was as of revision %lld, %.*s; ", (long long)tree_int(answer, "to"),
            TEXT_OF(tree_text(answer, "time")));
    }
    if (restarts == 0) {
        printf("no pod restarts.\n");
    } else {
        printf("the pods of %lld owner%s are made anew.\n", restarts, restarts == 1 ? "" : "s");
    }
    if (refused > 0) {
        printf("Nothing was done, nor can it be: %lld of them are refused.\n", refused);
    } else if (rollback->arguments->dry_run) {
        printf("Nothing was done; to do exactly this: ");
        print_command(rollback, answer);
    } else {
        printf("Done, in one entry: revision %lld.\n", (long long)tree_int(answer, "revision"));
    }
}

static void print_answer(struct rollback *rollback, const struct doc *answer)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = KUBECTL_CALL_ANSWER_MAX};

    if (!rollback->arguments->json) {
        print_changes(rollback, tree_at(answer, "changes"));
        print_summary(rollback, answer);
    } else if (doc_json_encode(answer, DOC_JSON_COMPACT, &json) == ERR_OK) {
        shown_text_print(stdout, buffer_bytes(&json), false);
        printf("\n");
    }
}

/* -- What cannot be changed -------------------------------------------------------------------- */

static enum err await_end(struct rollback *rollback, const struct doc *change)
{
    struct bytes group = tree_text(change, "group"), namespace = tree_text(change, "namespace");
    struct bytes object =
        text_format(&rollback->arena, "%.*s%s%.*s/%.*s%c", TEXT_OF(tree_text(change, "resource")),
            group.size > 0 ? "." : "", TEXT_OF(group), TEXT_OF(tree_text(change, "name")), '\0');
    struct bytes place = text_format(&rollback->arena, "%.*s%c", TEXT_OF(namespace), '\0');

    return object.size == 0 || place.size == 0
               ? error_set(&rollback->error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY))
               : kubectl_call_await_end(&rollback->call,
                     namespace.size > 0 ? (const char *)place.base : NULL,
                     (const char *)object.base, &rollback->error);
}

/* Make the `objects` as they were at revision `to`. */
static enum err make_again(struct rollback *rollback, struct doc objects, int64_t to)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = KUBECTL_CALL_ANSWER_MAX};
    struct tree *tree = &rollback->tree;
    struct doc request = doc_object(), made;
    enum err err;

    tree_set(tree, &request, "to", doc_int(to));
    tree_set(tree, &request, "onlyGone", doc_bool(true));
    tree_set(tree, &request, "objects", objects);
    err = tree->err == ERR_OK ? doc_json_encode(&request, DOC_JSON_COMPACT, &text) : tree->err;
    if (err != ERR_OK) {
        return error_set(&rollback->error, err, "%s", err_text(err));
    }
    err = kubectl_call_raw(&rollback->call, "/record/rollback", buffer_bytes(&text),
        &rollback->arena, &made, &rollback->error);
    if (err == ERR_OK) {
        print_answer(rollback, &made);
    }
    return err;
}

/* What was deleted to be made anew is made now, when it is gone. */
static enum err replace(struct rollback *rollback, const struct doc *answer)
{
    const struct doc *changes = tree_at(answer, "changes");
    struct doc objects = doc_array();
    int64_t to = tree_int(answer, "to");
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < tree_count(changes); i++) {
        const struct doc *change = &changes->elements[i];

        if (text_is(tree_text(change, "action"), "replace")) {
            tree_append(&rollback->tree, &objects, object_of(&rollback->tree, change));
            err = await_end(rollback, change);
        }
    }
    if (err == ERR_OK && objects.count > 0) {
        err = make_again(rollback, objects, to);
    }
    if (err != ERR_OK) {
        fprintf(stderr,
            "reckon %s: what is replaced was deleted, and not made again; once it is gone: "
            "reckon undelete TYPE/NAME --to %lld\n",
            rollback->name, (long long)to);
    }
    return err;
}

/* -- The command ------------------------------------------------------------------------------- */

static enum err check(struct rollback *rollback, bool only_gone)
{
    const struct arguments *arguments = rollback->arguments;

    if (has_changes(rollback)) {
        return arguments->operands_count == 0 && !arguments->all && arguments->session == NULL &&
                       arguments->moment == NULL && !only_gone
                   ? ERR_OK
                   : error_set(&rollback->error, ERR_INVALID,
                         "the file of --plan says by itself what is to change");
    }
    if ((arguments->operands_count > 0) + arguments->all + (arguments->session != NULL) != 1) {
        return error_set(&rollback->error, ERR_INVALID, "one of TYPE/NAME%s or --all is needed",
            only_gone ? "" : ", --session");
    }
    if (arguments->session != NULL) {
        return arguments->moment == NULL ? ERR_OK
                                         : error_set(&rollback->error, ERR_INVALID,
                                               "--session says when by itself, without --to");
    }
    if (arguments->moment == NULL && (!only_gone || arguments->all)) {
        return error_set(&rollback->error, ERR_INVALID,
            "--to is needed: a revision, a time, or how long ago, such as -15m");
    }
    return ERR_OK;
}

enum exit_code rollback_command_run(const struct arguments *arguments, bool only_gone)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = REQUEST_MAX};
    struct rollback rollback = {.arguments = arguments,
        .name = only_gone ? "undelete" : "rollback",
        .call = {.kubeconfig = arguments->login,
            .context = arguments->context,
            .data = arguments->data}};
    struct doc answer;
    bool is_usage;
    enum err err;

    arena_init(&rollback.arena, ARENA_MAX);
    tree_init(&rollback.tree, &rollback.arena);
    err = read_plan(&rollback);
    if (err == ERR_OK) {
        err = check(&rollback, only_gone);
    }
    is_usage = err != ERR_OK;
    if (err == ERR_OK) {
        err = make_request(&rollback, only_gone, &request);
    }
    if (err == ERR_OK) {
        err = kubectl_call_raw(&rollback.call, "/record/rollback", buffer_bytes(&request),
            &rollback.arena, &answer, &rollback.error);
    }
    if (err == ERR_OK) {
        print_answer(&rollback, &answer);
        err = arguments->dry_run ? ERR_OK : replace(&rollback, &answer);
    }
    if (err != ERR_OK && err != ERR_REFUSED) { /* Which kubectl has told. */
        fprintf(stderr, "reckon %s: %s\n", rollback.name, rollback.error.text);
    }
    arena_deinit(&rollback.arena);
    return err == ERR_OK ? EXIT_CODE_OK : is_usage ? EXIT_CODE_USAGE : EXIT_CODE_FAILED;
}

enum exit_code run_rollback(const struct arguments *arguments)
{
    return rollback_command_run(arguments, false);
}
