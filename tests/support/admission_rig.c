/* SPDX-License-Identifier: Apache-2.0 */
#include "support/admission_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/schema_decode.h"
#include "state/object_doc.h"

#define HEAD "{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: %s}, spec: {"
#define EVERYTHING                                                                                 \
    "matchConstraints: {resourceRules: [{apiGroups: ['*'], apiVersions: ['*'], operations: "       \
    "['*'], resources: ['*/*']}]}"

static void on_warning(void *data, struct bytes text)
{
    struct admission_rig *rig = data;

    assert_int_equal(doc_array_append(&rig->warnings, &rig->crew.arena, doc_string(text)), ERR_OK);
}

static void fill_chance(void *data, void *base, size_t size)
{
    (void)data;
    memset(base, 1, size);
}

int admission_rig_setup(void **state)
{
    struct admission_rig *rig = test_calloc(1, sizeof *rig);

    crew_rig_init(&rig->crew, NULL, 0);
    rig->caller =
        (struct admission_caller){.user = bytes_of_string("ann"), .on_warning = on_warning};
    buffer_init(&rig->command, COMMAND_SIZE_MAX);
    *state = rig;
    return 0;
}

int admission_rig_teardown(void **state)
{
    struct admission_rig *rig = *state;

    buffer_deinit(&rig->command);
    view_release(&rig->view);
    crew_rig_deinit(&rig->crew);
    test_free(rig);
    return 0;
}

static void put(struct admission_rig *rig, struct bytes yaml)
{
    (void)crew_rig_put(&rig->crew, (const char *)yaml.base);
}

static const char *constraints_for(const char *spec)
{
    return strstr(spec, "matchConstraints") != NULL ? "" : EVERYTHING;
}

void admission_rig_validate(
    struct admission_rig *rig, const char *name, const char *spec, const char *binding)
{
    put(rig, text_format(&rig->crew.arena, HEAD "%s %s}}", "ValidatingAdmissionPolicy", name, spec,
                 constraints_for(spec)));
    put(rig, text_format(&rig->crew.arena, HEAD "%s policyName: %s, %s}}",
                 "ValidatingAdmissionPolicyBinding", name, binding, name,
                 strstr(binding, "validationActions") != NULL ? "" : "validationActions: [Deny]"));
}

void admission_rig_mutate(
    struct admission_rig *rig, const char *name, const char *expression, const char *spec)
{
    put(rig, text_format(&rig->crew.arena,
                 HEAD "%s mutations: [{patchType: %s: {expression: \"%s\"}}], %s}}",
                 "MutatingAdmissionPolicy", name, spec,
                 expression[0] == '[' ? "JSONPatch, jsonPatch"
                                      : "ApplyConfiguration, applyConfiguration",
                 expression, constraints_for(spec)));
    put(rig, text_format(&rig->crew.arena, HEAD "policyName: %s}}",
                 "MutatingAdmissionPolicyBinding", name, name));
}

void admission_rig_begin(struct admission_rig *rig)
{
    view_release(&rig->view);
    rig->view = state_view(rig->crew.state);
    rig->report = (struct admission_report){0};
    rig->warnings = doc_array();
    buffer_clear(&rig->command);
    writing_init(&rig->writing, &(struct writing_source){.view = rig->view,
                                    .now_ms = rig->crew.now_ms,
                                    .on_chance_wanted = fill_chance,
                                    .data = rig,
                                    .arena = &rig->crew.arena,
                                    .caller = rig->caller,
                                    .report = &rig->report});
}

struct doc admission_rig_yaml(struct admission_rig *rig, const char *yaml)
{
    struct error error = {0};
    struct doc doc;

    if (doc_yaml_decode(bytes_of_string(yaml), &rig->crew.arena, &doc, &error) != ERR_OK) {
        fail_msg("%s: %s", yaml, error.text);
    }
    return doc;
}

/* Start a transaction and decode the YAML into rig->object. */
static struct admission_request read_request(struct admission_rig *rig, const char *yaml)
{
    struct doc raw = admission_rig_yaml(rig, yaml);
    const struct schema_kind *kind =
        schema_kind_typed(tree_text(&raw, "apiVersion"), tree_text(&raw, "kind"));

    assert_non_null(kind);
    admission_rig_begin(rig);
    assert_int_equal(
        schema_decode(kind->object, &raw, &rig->crew.arena, &rig->object, NULL, NULL), ERR_OK);
    return (struct admission_request){.resource = kind,
        .kind = kind,
        .namespace = tree_text(tree_at(&raw, "metadata"), "namespace"),
        .name = tree_text(tree_at(&raw, "metadata"), "name"),
        .object = &rig->object};
}

struct admission_chain admission_rig_chain(struct admission_rig *rig, const char *yaml)
{
    struct admission_request request = read_request(rig, yaml);
    struct admission_chain chain;

    admission_chain_init(&chain, &rig->writing, &request);
    return chain;
}

enum err admission_rig_write(struct admission_rig *rig, const char *yaml)
{
    struct admission_request request = read_request(rig, yaml);
    const struct object_key key = {.group = bytes_of_string(request.kind->stored_group),
        .resource = bytes_of_string(request.kind->plural),
        .namespace = request.namespace,
        .name = request.name};
    struct doc old;
    const struct writing_change change = {.kind = request.kind,
        .before = view_get(rig->view, &key),
        .old = &old,
        .is_whole = rig->caller.is_controller};

    if (change.before == NULL) {
        TRY(writing_create(&rig->writing, request.kind, &rig->object));
    } else {
        assert_int_equal(
            object_doc_of(change.before, request.kind, 0, &rig->crew.arena, &old), ERR_OK);
        TRY(writing_change(&rig->writing, &change, &rig->object));
    }
    return writing_encode(&rig->writing, &rig->command);
}

static struct bytes refusal_text(const struct admission_rig *rig, enum err err)
{
    if (err == ERR_INVALID) {
        return rig->writing.issues.items[0].message;
    }
    return err == ERR_FORBIDDEN ? rig->writing.failure.message : bytes_of_string(err_text(err));
}

void admission_rig_assert_refused(struct admission_rig *rig, const char *yaml, const char *why)
{
    enum err err = admission_rig_write(rig, yaml);
    struct bytes text = refusal_text(rig, err);
    size_t size = strlen(why);

    if (text.size < size || memcmp(text.base + text.size - size, why, size) != 0) {
        fail_msg("\"%.*s\" does not end with \"%s\"", TEXT_OF(text), why);
    }
}

void admission_rig_assert_doc(struct admission_rig *rig, const struct doc *doc, const char *yaml)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = DOC_SIZE_MAX};
    struct doc expected = admission_rig_yaml(rig, yaml);

    assert_non_null(doc);
    if (!doc_is_equal(doc, &expected)) {
        assert_int_equal(doc_json_encode(doc, DOC_JSON_COMPACT, &json), ERR_OK);
        fail_msg("%.*s, not %s", TEXT_OF(buffer_bytes(&json)), yaml);
    }
}
