/* SPDX-License-Identifier: Apache-2.0 */
#include "history/releases/release_summary.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct release_summary summary;

static void add(const char *name, const char *change, const char *fields, bool is_hook)
{
    release_summary_add(&summary, yaml_doc_tree(), yaml_doc_tree(),
        yaml_doc("{object: {type: deployment, name: %s}, change: %s, fields: [%s]}", name, change,
            fields),
        is_hook);
}

static struct doc result;

static const char *finish(void)
{
    result = release_summary_finish(&summary, yaml_doc_tree());
    summary = (struct release_summary){0};
    return (const char *)text_format(yaml_doc_arena(), "%.*s", TEXT_OF(tree_text(&result, "text")))
        .base;
}

static const char *image_change(const char *before, const char *after)
{
    add("web", "changed",
        (const char *)text_format(yaml_doc_arena(),
            "{path: 'spec.containers[a].image', before: '%s', after: '%s'}", before, after)
            .base,
        false);
    return finish();
}

TEST(images_and_settings_come_first)
{
    const char *image =
        "{path: 'spec.template.spec.containers[a].image', before: 'a/web:1', after: 'a/web:2'}";

    add("job", "created", "", true);
    add("web", "changed",
        "{path: 'metadata.labels[helm.sh/chart]', before: a, after: b}, "
        "{path: 'spec.template.metadata.labels[app.kubernetes.io/version]', before: a, after: b}, "
        "{path: 'spec.template.metadata.annotations[checksum/config]', before: 0123abcd, after: "
        "abcd0123}, "
        "{path: metadata.labels.team, after: b}, {path: spec.replicas, before: 1, after: 2}",
        false);
    add("web", "changed", image, false);
    add("worker", "changed", image, false);
    add("old", "deleted", "", false);
    assert_string_equal(finish(),
        "web:1 → 2, web: spec.replicas 1 → 2, web: metadata.labels.team b "
        "added, 1 deleted, 2 version labels, 1 checksum, 1 hook (deployment)");
    assert_int_equal(tree_int(tree_at(&result, "counts"), "objects"), 3);
    assert_true(text_is(tree_text(tree_at(&result, "images.0.object"), "name"), "worker"));
    assert_string_equal(finish(), "no changes listed");
}

static void add_chart(const char *before, const char *after)
{
    add("web", "changed",
        (const char *)text_format(yaml_doc_arena(),
            "{path: 'metadata.labels[helm.sh/chart]', before: %s, after: %s}", before, after)
            .base,
        false);
}

TEST(chart_labels_give_the_versions)
{
    add_chart("argo-cd-9.5.22", "argo-cd-10.0.1-rc-1");
    add_chart("argo-cd-9.5.22", "argo-cd-10.0.1-rc-1");
    assert_string_equal(finish(), "chart 9.5.22 → 10.0.1-rc-1");
    add_chart("db-v1.0", "db-v1.1");
    add_chart("k8s-2-1.0", "k8s-2-2.0");
    assert_string_equal(finish(), "chart db v1.0 → v1.1, k8s-2 1.0 → 2.0");
    add_chart("old-1.0", "new-2.0");
    assert_string_equal(finish(), "1 version label");
}

TEST(any_other_field_makes_a_change_matter)
{
    const char *label = "{path: 'metadata.labels[helm.sh/chart]', before: a, after: b}";

    assert_true(
        release_summary_is_version_only(yaml_doc("{change: changed, fields: [%s]}", label)));
    assert_false(release_summary_is_version_only(
        yaml_doc("{change: changed, fields: [%s, {path: rules, after: b}]}", label)));
    assert_false(
        release_summary_is_version_only(yaml_doc("{change: created, fields: [%s]}", label)));
    assert_false(release_summary_is_version_only(
        yaml_doc("{change: changed, erased: true, fields: [%s]}", label)));
    assert_false(release_summary_is_version_only(yaml_doc("{change: changed}")));
}

TEST(the_version_label_of_pods_is_a_setting)
{
    add("web", "changed",
        "{path: metadata.labels.version, before: blue, after: green}, "
        "{path: spec.template.metadata.labels.version, before: blue, after: green}",
        false);
    assert_string_equal(
        finish(), "web: spec.template.metadata.labels.version blue → green, 1 version label");
}

TEST(only_a_digest_is_a_checksum)
{
    add("web", "changed",
        "{path: 'metadata.annotations[hash-by]', before: 0123abcd, after: $request_uri}", false);
    yaml_doc_assert_text(finish(), "$request_uri");
    add("web", "changed", "{path: 'metadata.annotations[hash-size]', before: '3', after: 0123abcd}",
        false);
    yaml_doc_assert_text(finish(), "hash-size");
    add("web", "changed", "{path: 'metadata.annotations[hash]', after: 'sha256:0123abcd'}", false);
    assert_string_equal(finish(), "1 checksum");
}

TEST(an_update_of_a_hook_is_listed)
{
    add("web", "changed",
        "{path: metadata.finalizers, before: [a]}, {path: spec.replicas, before: 1, after: 2}",
        true);
    assert_string_equal(finish(), "web: spec.replicas 1 → 2, 1 hook (deployment)");
}

TEST(another_registry_is_never_cut_off)
{
    assert_string_equal(
        image_change("host:5000/a/web:1.2", "host:5000/a/web:1.3"), "web:1.2 → 1.3");
    assert_string_equal(
        image_change("host:5000/web:1", "host:6000/web:1"), "host:5000/web:1 → host:6000/web:1");
    assert_string_equal(image_change("a/web:1", "b/web:2"), "a/web:1 → b/web:2");
    assert_string_equal(image_change("web@sha256:0123456789abcdef", "web@sha256:fedcba9876543210"),
        "web@sha256:0123456789ab → fedcba987654");
}

TEST(a_digest_is_cut_between_characters)
{
    assert_string_equal(image_change("a", "b@sha256:0123456789aé"), "a → b@sha256:0123456789a");
}

TEST(long_lists_are_counted)
{
    for (int i = 0; i < 100; i++) {
        add((const char *)text_format(yaml_doc_arena(), "web%d", i).base, "changed",
            "{path: data.a, before: b, after: c}", false);
    }
    yaml_doc_assert_text(finish(), ", 96 more fields");
    assert_int_equal(tree_count(tree_at(&result, "settings")), RELEASE_SUMMARY_LISTED);
}
