/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/static_pod.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static enum err parse(const char *text, struct static_pod *out_pod)
{
    return static_pod_parse(bytes_of_string(text), yaml_doc_arena(), out_pod, NULL);
}

TEST(flags_are_read_and_replaced)
{
    struct static_pod pod;

    assert_int_equal(
        parse(
            "\xef\xbb\xbfspec:\r\n  containers: [{command: [etcd, --a=x=1, --b, --c=, --a=2]}]\r\n",
            &pod),
        ERR_OK);
    yaml_doc_assert(&pod.flags, "{a: 'x=1,2', b: 'true', c: ''}");
    static_pod_set(&pod, "a", "3");
    yaml_doc_assert(tree_at(&pod.doc, "spec.containers.0.command"), "[etcd, --b, --c=, --a=3]");
}

TEST(paths_follow_the_innermost_mount)
{
    struct static_pod pod;

    assert_int_equal(
        parse(
            "spec: {containers: [{command: [etcd, --a=/etc/x, --b=/etc/pki/x, --c=/etcetera], "
            "volumeMounts: [{name: pki, mountPath: /etc/pki/}, {name: etc, mountPath: /etc}]}], "
            "volumes: [{name: etc, hostPath: {path: /one/}}, {name: pki, hostPath: {path: /two}}]}",
            &pod),
        ERR_OK);
    assert_string_equal(static_pod_path(&pod, "a"), "/one/x");
    assert_string_equal(static_pod_path(&pod, "b"), "/two/x");
    assert_string_equal(static_pod_path(&pod, "c"), "");
}

TEST(flags_that_could_be_overlooked_are_refused)
{
    struct static_pod pod;

    assert_int_equal(parse("spec: {containers: [{command: [sh, -c, etcd]}]}", &pod), ERR_INVALID);
    assert_int_equal(
        parse("spec: {containers: [{command: [etcd], args: [--a]}]}", &pod), ERR_INVALID);
    assert_int_equal(parse("spec: {containers: [{command: {etcd: --a}}]}", &pod), ERR_MALFORMED);
    assert_int_equal(parse("spec: {containers: {'0': {command: [etcd]}}}", &pod), ERR_MALFORMED);
    assert_int_not_equal(parse("", &pod), ERR_OK);
}
