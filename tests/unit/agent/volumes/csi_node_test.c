/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volumes/claim_resize.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/csi_paper.h"
#include "unit/unit.h"

#define NODE_ID "csi.volume.kubernetes.io/nodeid"
#define CLAIMS "/api/v1/namespaces/one/persistentvolumeclaims"

static struct api_rig rig;
static struct api_client *client;
static char dir[64], folder[80], path[128];

static int set_up(void **cmocka_state)
{
    struct api_client_options options = {.agent = "test", .addresses_count = 1};
    const char *address;

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    address = front_address(rig.front);
    options.env = rig.world.env;
    options.addresses = &address;
    assert_int_equal(api_client_create(&options, &client), ERR_OK);
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-drivers-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(folder, sizeof folder, "%s/registry", dir);
    (void)snprintf(path, sizeof path, "%s/paper.sock", folder);
    assert_int_equal(mkdir(folder, 0700), 0);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct error error;

    (void)cmocka_state;
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    return volume_disk_remove(dir, &error) == ERR_OK ? 0 : -1;
}

static void look(struct csi_node *csi_node, const char *method, const char *body)
{
    struct api_answer answer;

    api_rig_request(&rig, method, body[0] == '\0' ? "/api/v1/nodes/n1" : "/api/v1/nodes", "",
        bytes_of_string(body), &answer);
    assert_true(answer.code < 300);
    csi_node_look(csi_node, &answer.doc);
    api_answer_deinit(&answer);
}

/* Poll until the object's field has the expected value. */
static void await(const char *target, const char *at, const char *expected)
{
    bool is_there = false;

    for (int i = 0; i < 3000 && !is_there; i++) {
        struct api_answer answer;

        api_rig_request(&rig, "GET", target, "", bytes_of(NULL, 0), &answer);
        is_there = answer.code == 200 && text_is(api_answer_text(&answer, at), expected);
        api_answer_deinit(&answer);
        posix_world_run_for(&rig.world, 5);
    }
    assert_true(is_there);
}

static void assert_node_ids(const char *expected)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(&rig, "GET", "/api/v1/nodes/n1", "", bytes_of(NULL, 0), &answer);
    assert_true(text_is(
        doc_bytes(doc_get(tree_at(&answer.doc, "metadata.annotations"), bytes_of_string(NODE_ID))),
        expected));
}

TEST_WITH(registered_drivers_are_published_to_the_api, set_up, tear_down)
{
    const struct csi_node_options options = {
        .env = rig.world.env, .client = client, .name = "n1", .folder = folder};
    int driver = csi_paper_start(path, dir);
    struct csi_node *csi_node;

    assert_int_equal(csi_node_create(&options, &csi_node), ERR_OK);
    look(csi_node, "POST",
        "{\"metadata\":{\"name\":\"n1\",\"annotations\":{\"" NODE_ID
        "\":\"{\\\"z\\\":\\\"1\\\"}\"}}}");
    await("/apis/storage.k8s.io/v1/csinodes/n1", "spec.drivers.0.nodeID", "paper-node");
    await("/api/v1/nodes/n1", "metadata.labels.paper/rack", "r1");
    assert_node_ids("{\"paper.example.com\":\"paper-node\",\"z\":\"1\"}");
    assert_string_equal(csi_node_find(csi_node, bytes_of_string("paper.example.com")), path);
    assert_null(csi_node_find(csi_node, bytes_of_string("other")));
    csi_paper_stop(driver);
    assert_int_equal(unlink(path), 0);
    await("/apis/storage.k8s.io/v1/csinodes/n1", "spec.drivers.0.nodeID", "");
    assert_node_ids("{\"z\":\"1\"}");
    look(csi_node, "GET", "");
    csi_node_destroy(&csi_node);
}

/* The first patch is for one version of the claim, so it fails if the second overtakes it. Its
 * padding makes it the slower one. */
TEST_WITH(the_patches_of_a_claim_apply_in_their_order, set_up, tear_down)
{
    static char padding[1 << 20];
    const struct csi_node_options options = {
        .env = rig.world.env, .client = client, .name = "n1", .folder = folder};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(api_answer_deinit) struct api_answer claim = {0};
    struct tree tree = {.arena = &arena};
    struct csi_node *csi_node;
    struct doc patch;

    api_rig_make_namespace(&rig, "one");
    api_rig_request(&rig, "POST", CLAIMS, "",
        bytes_of_string("{\"metadata\":{\"name\":\"c\"},\"spec\":{\"accessModes\":"
                        "[\"ReadWriteOnce\"],\"resources\":{\"requests\":{\"storage\":\"1\"}}}}"),
        &claim);
    api_answer_deinit(&claim);
    api_rig_request(&rig, "PATCH", CLAIMS "/c/status",
        "Content-Type: " API_CLIENT_MERGE_PATCH "\r\n",
        bytes_of_string(
            "{\"status\":{\"allocatedResourceStatuses\":{\"storage\":\"NodeResizePending\"}}}"),
        &claim);
    assert_int_equal(csi_node_create(&options, &csi_node), ERR_OK);
    patch = claim_resize_started(&tree, &claim.doc);
    memset(padding, 'x', sizeof padding - 1);
    tree_set(&tree, &patch, "padding", doc_text(padding));
    csi_node_patch_claim(csi_node, &claim.doc, &patch);
    patch = claim_resize_failed(&tree, &claim.doc, false, "it is in use", 0);
    csi_node_patch_claim(csi_node, &claim.doc, &patch);
    await(CLAIMS "/c", "status.conditions.0.type", "NodeResizeError");
    await(CLAIMS "/c", "status.allocatedResourceStatuses.storage", "NodeResizeInProgress");
    csi_node_patch_claim(csi_node, &claim.doc, &patch);
    csi_node_patch_claim(csi_node, &claim.doc, &patch); /* One that waits is freed. */
    csi_node_destroy(&csi_node);
}
