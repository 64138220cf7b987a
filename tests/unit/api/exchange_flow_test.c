/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_flow.h"

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "support/api_rig.h"
#include "unit/unit.h"

enum { MAPS = 12, DATA = 64 << 10 };

#define PATH "/api/v1/namespaces/one/configmaps"

TEST(a_list_streamed_in_several_chunks_is_complete)
{
    struct api_rig rig;
    struct api_answer answer;
    AUTO(buffer_deinit) struct buffer pretty = {.size_max = 2 * MAPS * DATA};
    char *body = test_malloc(DATA + 100);

    _Static_assert(MAPS * DATA > 2 * EXCHANGE_PORTION, "it is more than two portions");
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    for (int i = 0; i < MAPS; i++) {
        int size = snprintf(body, 100, "{\"metadata\":{\"name\":\"m%02d\"},\"data\":{\"a\":\"", i);

        memset(body + size, 'x', DATA);
        (void)snprintf(body + size + DATA, 4, "\"}}");
        api_rig_request(&rig, "POST", PATH, "Content-Type: application/json\r\n",
            bytes_of_string(body), &answer);
        assert_int_equal(answer.code, 201);
        api_answer_deinit(&answer);
    }
    api_rig_request(&rig, "GET", PATH, "", bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    assert_int_equal(api_answer_text(&answer, "items.0.data.a").size, DATA);
    assert_int_equal(api_answer_text(&answer, "items.11.data.a").size, DATA);
    api_answer_deinit(&answer);
    api_rig_request(&rig, "GET", PATH, "User-Agent: curl/8\r\n", bytes_of(NULL, 0), &answer);
    assert_int_equal(doc_json_encode(&answer.doc, DOC_JSON_PRETTY, &pretty), ERR_OK);
    assert_int_equal(answer.text.size - answer.body_at, pretty.size + 1);
    assert_memory_equal(answer.text.base + answer.body_at, pretty.base, pretty.size);
    api_answer_deinit(&answer);
    api_rig_request(&rig, "HEAD", PATH, "", bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    assert_int_equal(answer.text.size, answer.body_at);
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
    test_free(body);
}
