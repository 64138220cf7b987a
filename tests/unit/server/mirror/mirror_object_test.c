/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_object.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "state/mirror.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static const uint8_t key[MIRROR_OBJECT_KEY_SIZE] = {1};
static struct bytes pruned;
static struct error error;

static enum err convert(enum builtin builtin, const struct doc *object, struct doc *out_stored)
{
    const struct mirror_object_type type = {.kind = builtin_kind(builtin), .digest_key = key};

    error = (struct error){0};
    return mirror_object_convert(&type, object, yaml_doc_arena(), out_stored, &pruned, &error);
}

static struct bytes digest_of(const char *uid, const char *value)
{
    struct doc stored;

    assert_int_equal(
        convert(KIND_SECRET, yaml_doc("{metadata: {uid: %s}, data: {a: %s}}", uid, value), &stored),
        ERR_OK);
    return tree_text(tree_at(&stored, "data"), "a");
}

TEST(a_digest_shows_only_that_a_value_changed)
{
    assert_true(text_begins(digest_of("a", "aHVudGVy"), MIRROR_OMITTED));
    assert_true(bytes_are_equal(digest_of("a", "aHVudGVy"), digest_of("a", "aHVudGVy")));
    assert_false(bytes_are_equal(digest_of("a", "aHVudGVy"), digest_of("a", "b3RoZXIh")));
    assert_false(bytes_are_equal(digest_of("a", "aHVudGVy"), digest_of("b", "aHVudGVy")));
}

TEST(all_but_public_annotations_are_omitted)
{
    const struct doc *annotations;
    struct doc stored;

    assert_int_equal(
        convert(KIND_SECRET,
            yaml_doc("{metadata: {annotations: {note: an old password, helm.sh/hook: test, "
                     "kubectl.kubernetes.io/last-applied-configuration: '{\"a\": 1}'}}}"),
            &stored),
        ERR_OK);
    annotations = tree_at(&stored, "metadata.annotations");
    assert_true(text_begins(tree_text(annotations, "note"), MIRROR_OMITTED));
    assert_true(text_is(tree_text(annotations, "helm.sh/hook"), "test"));
    assert_true(
        text_is(tree_text(annotations, "kubectl.kubernetes.io/last-applied-configuration"), "{}"));
}

TEST(unknown_fields_are_named_and_wrong_types_refused)
{
    struct doc stored;

    assert_int_equal(
        convert(KIND_POD, yaml_doc("spec: {future: 1, nodeName: a}"), &stored), ERR_OK);
    assert_true(text_is(pruned, "spec.future"));
    assert_int_equal(convert(KIND_POD, yaml_doc("spec: {nodeName: []}"), &stored), ERR_MALFORMED);
    yaml_doc_assert_text(error.text, "nodeName");
}
