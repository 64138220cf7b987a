/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "state/command.h"
#include "state/mirror.h"
#include "support/api_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define OUT_OF_SYNC "\nreckon_mirror_in_sync 0\n"

static struct api_rig rig;
static struct api_answer answer;

static unsigned ask(const char *method, const char *path, const char *body)
{
    api_answer_deinit(&answer);
    api_rig_request(
        &rig, method, path, "Content-Type: application/json\r\n", bytes_of_string(body), &answer);
    return answer.code;
}

static void become_mirror(const char *fields)
{
    static const uint8_t zeros[OBJECT_UID_SIZE];
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 4096};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation put = {.kind = OPERATION_PUT,
        .key = object_key_of(MIRROR_GROUP, MIRROR_RESOURCE, "", MIRROR_NAME),
        .uid = zeros};

    assert_int_equal(
        doc_msgpack_encode(yaml_doc("status: {server: S, %s, gaps: [], problems: []}", fields),
            DOC_WALK_AS_IS, &payload),
        ERR_OK);
    put.payload = buffer_bytes(&payload);
    assert_int_equal(buffer_append(&body, zeros, sizeof zeros), ERR_OK);
    assert_int_equal(command_encode(&put, 1, &body), ERR_OK);
    api_rig_apply(&rig, buffer_bytes(&body));
    api_rig_restart(&rig, NULL);
}

TEST(a_mirror_serves_reads_and_refuses_writes)
{
    api_rig_init(&rig, NULL);
    assert_int_equal(ask("GET", "/record/mirror", ""), 404);
    assert_int_equal(ask("GET", "/record/mirror?optional=true", ""), 204);
    assert_int_equal(ask("POST", "/", "{}"), 405);
    become_mirror("staleSince: T");
    assert_int_equal(ask("GET", "/record/mirror", ""), 200);
    assert_true(text_is(api_answer_text(&answer, "server"), "S"));
    assert_int_equal(ask("GET", "/api/v1/pods", ""), 200);
    assert_true(text_is(
        api_answer_header(&answer, "Warning"), "299 - \"the mirror is out of sync since T\""));
    assert_int_equal(ask("GET", "/metrics", ""), 200);
    assert_non_null(memmem(
        buffer_bytes(&answer.text).base, answer.text.size, OUT_OF_SYNC, strlen(OUT_OF_SYNC)));
    assert_int_equal(ask("POST", "/api/v1/namespaces", "{\"metadata\":{\"name\":\"a\"}}"), 405);
    assert_int_equal(ask("POST", "/record/import", "{\"items\":[]}"), 405);
    assert_int_equal(ask("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", "{}"), 201);
    assert_int_equal(ask("POST", "/", "{}"), 403);
    assert_int_equal(ask("POST", "/record/apply",
                         "{\"dryRun\":true,\"items\":[{\"apiVersion\":\"v1\","
                         "\"kind\":\"Namespace\",\"metadata\":{\"name\":\"a\"}}]}"),
        200);
    assert_true(text_is(api_answer_text(&answer, "verdict"), "uncertain"));
    assert_true(text_is(api_answer_text(&answer, "staleSince"), "T"));
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
}

/* Whether a dry run is marked as unreliable on a mirror with these fields in its status. */
static bool cannot_tell(const char *fields)
{
    bool is_stale;

    api_rig_init(&rig, NULL);
    become_mirror(fields);
    assert_int_equal(ask("POST", "/record/apply",
                         "{\"dryRun\":true,\"items\":[{\"apiVersion\":\"v1\","
                         "\"kind\":\"Namespace\",\"metadata\":{\"name\":\"a\"}}]}"),
        200);
    is_stale = text_is(api_answer_text(&answer, "staleSince"), "T");
    assert_int_equal(text_is(api_answer_text(&answer, "verdict"), "uncertain"), is_stale);
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
    return is_stale;
}

TEST(a_check_cannot_tell_if_a_resource_that_it_reads_is_refused)
{
    assert_true(cannot_tell("refused: {widgets.example.com: U, deployments.apps: T}"));
    assert_true(cannot_tell("refused: {httproutes.gateway.networking.k8s.io: T}"));
    assert_true(cannot_tell("refused: {secrets: T}"));
    assert_false(cannot_tell("withoutSecrets: true, refused: {secrets: T}"));
    assert_false(cannot_tell("refused: {deployments.example.com: T, events: T}"));
}
