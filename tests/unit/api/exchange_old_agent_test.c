/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "base/version_skew.h"
#include "support/api_rig.h"
#include "unit/unit.h"

TEST(an_agent_before_the_previous_release_is_refused)
{
    static const struct {
        const char *headers;
        unsigned code;
    } cases[] = {{"User-Agent: reckon-agent/0.9.0\r\n", 400},
        {"User-Agent: reckon-agent/" OLDEST_PEER "\r\n", 200},
        {"User-Agent: operator/0.9.0\r\n", 200}};
    static struct api_rig rig;

    api_rig_init(&rig, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct api_answer answer;

        api_rig_request(&rig, "GET", "/api/v1/pods", cases[i].headers, bytes_of(NULL, 0), &answer);
        assert_int_equal(answer.code, cases[i].code);
        assert_true(answer.code == 200 ||
                    text_begins(api_answer_text(&answer, "message"), "this agent is too old"));
        api_answer_deinit(&answer);
    }
    api_rig_deinit(&rig);
}
