/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/lookup/selected_pods.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

static struct crew_rig rig;

static void put_pod(const char *name, const char *namespace, const char *labels)
{
    crew_rig_put(&rig,
        FORMAT("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s, labels: {%s}}}",
            name, namespace, labels));
}

static const char *selected(const char *text)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct label_selector selector;
    struct selected_pods pods;
    const struct object *pod;
    const char *names = "";

    assert_int_equal(
        label_selector_parse(bytes_of_string(text), &rig.arena, &selector, NULL), ERR_OK);
    selected_pods_init(&pods, view, bytes_of_string("default"), &selector);
    while ((pod = selected_pods_next(&pods)) != NULL) {
        names = FORMAT("%s%.*s", names, TEXT_OF(lookup_key(pod).name));
    }
    return names;
}

TEST(every_form_of_selector_finds_its_pods_once)
{
    const char *many = "all: x, app: one";

    crew_rig_init(&rig, NULL, 0);
    for (unsigned i = 0; i < INDEX_LABELS_MAX; i++) {
        many = FORMAT("%s, k%u: v", many, i);
    }
    put_pod("a", "default", "all: x, app: one, pod-template-hash: h");
    put_pod("b", "default", "all: x, app: two");
    put_pod("c", "default", "all: x, app: two");
    put_pod("d", "default", "all: x");
    put_pod("e", "default", many);
    put_pod("f", "other", "all: x, app: one");
    assert_string_equal(selected("all=x,app=one"), "ae");
    assert_string_equal(selected("pod-template-hash=h"), "a");
    assert_string_equal(selected("app in (one,two)"), "abce");
    assert_string_equal(selected("all=x,!app"), "d");
    assert_string_equal(selected(""), "abcde");
    crew_rig_deinit(&rig);
}
