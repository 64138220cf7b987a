/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/devices/device_work.h"

#include "agent/volumes/csi_call_linux.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ONE "{name: c, resources: {limits: {a.io/w: '1'}}}"
#define TWO "{name: d, resources: {limits: {a.io/w: '2'}}}"

/* A node whose only memory is the saved state, as if its agent restarted before every step. */
static struct {
    struct doc saved;
    const char *boot_id;
    const char *failing;    /* Calls of this method fail. */
    const char *claim_name; /* NULL: the same as its UID. */
    bool is_disk_full;
    int prepared, unprepared;
} node;

static enum err call(void *data, const char *socket, const char *method, struct bytes request,
    struct buffer *out_response, struct error *error)
{
    struct bytes uid = csi_call_find(csi_call_find(request, 1).bytes, 2).bytes;
    const uint8_t claim[] = {0x0a, 3, 0x0a, 1, uid.size > 0 ? uid.base[0] : 0};

    (void)data;
    (void)socket;
    if (node.failing != NULL && strstr(method, node.failing) != NULL) {
        return error_set(error, ERR_IO, "broken");
    }
    node.prepared += strstr(method, "NodePrepare") != NULL;
    node.unprepared += strstr(method, "NodeUnprepare") != NULL;
    if (strstr(method, "/Node") != NULL) {
        return buffer_append(out_response, claim, sizeof claim);
    }
    return buffer_append(out_response, "\x0a\x00", strstr(method, "/Allocate") != NULL ? 2 : 0);
}

static enum err save(void *data, const struct doc *state, struct error *error)
{
    (void)data;
    return node.is_disk_full ? error_set(error, ERR_NO_SPACE, "full")
                             : doc_copy(state, yaml_doc_arena(), &node.saved);
}

static void reset(void)
{
    memset(&node, 0, sizeof node);
    node.boot_id = "first";
}

static struct device_work work_for(const char *uid)
{
    return (struct device_work){.tree = *yaml_doc_tree(),
        .state = node.saved,
        .boot_id = node.boot_id,
        .pod_uid = bytes_of_string(uid),
        .plugins = *yaml_doc("{a.io/w: {socket: s, healthy: [w0, w1, w2]}, a.io/lost: {}}"),
        .drivers = *yaml_doc("{d.io: {socket: s, service: dra}}"),
        .call = call,
        .save = save};
}

static enum err prepare(const char *uid, const char *spec)
{
    struct device_work work = work_for(uid);

    return device_work_prepare(&work, yaml_doc("{spec: {%s}}", spec), NULL, &(struct error){0});
}

/* The claim, whose UID is one letter, is reserved for the pods p and q. */
static enum err claim(const char *uid, const char *claim_uid, const char *result)
{
    struct device_work work = work_for(uid);

    return device_work_prepare(&work, yaml_doc("{}"),
        yaml_doc("{e: {metadata: {uid: %s, name: %s}, status: {reservedFor: [{uid: p}, {uid: q}], "
                 "allocation: {devices: {results: [{pool: l, %s}]}}}}}",
            claim_uid, node.claim_name != NULL ? node.claim_name : claim_uid, result),
        &(struct error){0});
}

static enum err release(const char *uid)
{
    struct device_work work = work_for(uid);

    return device_work_release(&work, &(struct error){0});
}

TEST(a_device_of_a_plugin_is_not_given_twice)
{
    reset();
    assert_int_equal(prepare("p", "containers: [" TWO "]"), ERR_OK);
    assert_int_equal(prepare("q", "containers: [" TWO "]"), ERR_BUSY);
    assert_int_equal(prepare("q", "containers: [" ONE "]"), ERR_OK);
    yaml_doc_assert(tree_at(&node.saved, "pods.q.assignments.0.ids"), "[w2]");
    assert_int_equal(release("p"), ERR_OK);
    node.boot_id = "second";
    assert_int_equal(prepare("q", "containers: [" ONE "]"), ERR_OK);
    yaml_doc_assert(tree_at(&node.saved, "pods.q.assignments.0.ids"), "[w2]");
    assert_int_equal(prepare("r", "containers: [" ONE ", " TWO "]"), ERR_BUSY);
    assert_int_equal(
        prepare("r", "containers: [{resources: {limits: {a.io/lost: '1'}}}]"), ERR_NOT_FOUND);
}

TEST(init_containers_pass_their_devices_on_and_sidecars_keep_them)
{
    reset();
    assert_int_equal(
        prepare("p", "initContainers: [" TWO ", {name: s, restartPolicy: Always, resources: "
                     "{limits: {a.io/w: '1'}}}], containers: [" ONE "]"),
        ERR_OK);
    yaml_doc_assert(tree_at(&node.saved, "pods.p.assignments.1.ids"), "[w0]");
    yaml_doc_assert(tree_at(&node.saved, "pods.p.assignments.2.ids"), "[w1]");
    assert_int_equal(prepare("q", "containers: [" ONE "]"), ERR_OK);
}

TEST(a_failed_allocation_holds_nothing)
{
    reset();
    node.failing = "/Allocate";
    assert_int_equal(prepare("p", "containers: [" TWO "]"), ERR_IO);
    node.failing = NULL;
    node.is_disk_full = true;
    assert_int_equal(prepare("p", "containers: [" TWO "]"), ERR_NO_SPACE);
    assert_int_equal(claim("p", "a", "driver: d.io, device: g"), ERR_NO_SPACE);
    assert_int_equal(node.prepared, 0);
    assert_null(tree_at(&node.saved, "pods"));
}

TEST(a_device_of_a_claim_waits_until_it_is_unprepared)
{
    reset();
    assert_int_equal(claim("r", "a", "driver: d.io, device: g"), ERR_BUSY);
    assert_int_equal(claim("p", "a", "driver: other.io, device: g"), ERR_NOT_FOUND);
    node.failing = "NodePrepare";
    assert_int_equal(claim("p", "a", "driver: d.io, device: g"), ERR_IO);
    assert_int_equal(claim("q", "b", "driver: d.io, device: g"), ERR_BUSY);
    assert_int_equal(claim("q", "a", "driver: d.io, device: h"), ERR_BUSY);
    node.failing = "NodeUnprepare";
    assert_int_equal(release("p"), ERR_IO);
    assert_int_equal(claim("q", "b", "driver: d.io, device: g"), ERR_BUSY);
    node.failing = NULL;
    assert_int_equal(release("p"), ERR_OK);
    assert_int_equal(claim("q", "b", "driver: d.io, device: g"), ERR_OK);
    assert_int_equal(claim("p", "c", "driver: d.io, device: g, adminAccess: true"), ERR_OK);
}

TEST(a_shared_claim_is_prepared_once_per_boot)
{
    reset();
    for (int boot = 1; boot <= 2; boot++) {
        assert_int_equal(claim("p", "a", "driver: d.io, device: g"), ERR_OK);
        assert_int_equal(claim("q", "a", "driver: d.io, device: g"), ERR_OK);
        assert_int_equal(node.prepared, boot);
        node.boot_id = "second";
    }
    assert_int_equal(release("p"), ERR_OK);
    assert_int_equal(node.unprepared, 0);
    assert_int_equal(release("q"), ERR_OK);
    assert_int_equal(node.unprepared, 1);
}

TEST(a_claim_waits_for_a_deleted_one_with_its_name)
{
    reset();
    node.claim_name = "same";
    assert_int_equal(claim("p", "a", "driver: d.io, device: g"), ERR_OK);
    assert_int_equal(claim("q", "b", "driver: d.io, device: h"), ERR_BUSY);
    assert_int_equal(release("p"), ERR_OK);
    assert_int_equal(claim("q", "b", "driver: d.io, device: h"), ERR_OK);
}
