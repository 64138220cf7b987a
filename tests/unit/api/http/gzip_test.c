/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/gzip.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/compression.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

TEST(only_gzip_with_a_weight_is_accepted)
{
    assert_true(gzip_is_accepted(bytes_of_string("br, GZIP;q=0.5")));
    assert_true(gzip_is_accepted(bytes_of_string("gzip")));
    assert_false(gzip_is_accepted(bytes_of_string("gzip; q=0.0, br")));
    assert_false(gzip_is_accepted(bytes_of_string("x-gzipped")));
    assert_false(gzip_is_accepted(bytes_of(NULL, 0)));
}

TEST(truncated_or_oversized_data_is_refused)
{
    AUTO(buffer_deinit) struct buffer data = {.size_max = 100};
    AUTO(buffer_deinit) struct buffer out = {.size_max = 5};

    assert_int_equal(buffer_append(&data, "hello", 5), ERR_OK);
    assert_int_equal(gzip_compress(&data), ERR_OK);
    assert_int_equal(compression_gunzip(bytes_of(data.base, data.size - 1), &out), ERR_MALFORMED);
    assert_int_equal(compression_gunzip(buffer_bytes(&data), &out), ERR_TOO_BIG);
}

#define MAPS "/api/v1/namespaces/one/configmaps"

static void assert_compressed(struct api_rig *rig, const char *path, bool is_compressed)
{
    AUTO(buffer_deinit) struct buffer plain = {.size_max = 4 << 20};
    struct api_answer answer, zipped;
    struct bytes body;

    api_rig_request(rig, "GET", path, "", bytes_of(NULL, 0), &answer);
    api_rig_request(rig, "GET", path, "Accept-Encoding: gzip\r\n", bytes_of(NULL, 0), &zipped);
    assert_int_equal(api_answer_header(&answer, "Content-Encoding").size, 0);
    assert_int_equal(
        text_is(api_answer_header(&zipped, "Content-Encoding"), "gzip"), is_compressed);
    body = buffer_rest(&zipped.text, zipped.body_at, SIZE_MAX);
    if (is_compressed) {
        assert_int_equal(compression_gunzip(body, &plain), ERR_OK);
        body = buffer_bytes(&plain);
    }
    assert_true(bytes_are_equal(body, buffer_rest(&answer.text, answer.body_at, SIZE_MAX)));
    api_answer_deinit(&answer);
    api_answer_deinit(&zipped);
}

TEST(large_responses_are_compressed_whether_they_stream_or_not)
{
    static char map[200000];
    struct api_answer answer;
    struct api_rig rig;

    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    for (int i = 0; i < 7; i++) {
        (void)snprintf(map, sizeof map,
            "{\"metadata\":{\"name\":\"m%d\"},\"data\":{\"a\":\"%0*d\"}}", i, i == 0 ? 1 : 150000,
            0);
        api_rig_request(&rig, "POST", MAPS, "", bytes_of_string(map), &answer);
        assert_int_equal(answer.code, 201);
        api_answer_deinit(&answer);
    }
    assert_compressed(&rig, MAPS "/m0", false);
    assert_compressed(&rig, MAPS "/m1", true);
    assert_compressed(&rig, MAPS, true);
    api_rig_deinit(&rig);
}
