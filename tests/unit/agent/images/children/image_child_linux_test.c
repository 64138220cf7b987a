/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/image_child_linux.h"

#include "base/auto.h"
#include "base/try.h"
#include "support/confinement/scripted_child.h"
#include "unit/unit.h"

static struct error error;

static enum err read_result(struct bytes bytes)
{
    AUTO(scripted_child_deinit) struct scripted_child fake = scripted_child_of_bytes(bytes);
    struct child_message message;

    TRY(image_child_receive(&fake.child, &message, &error));
    return image_child_read_result(&fake.child, &message, &error);
}

TEST(an_invalid_result_is_refused)
{
    static const uint8_t results[][CHILD_HEADER_SIZE + 1] = {
        {IMAGE_CHILD_FIRST_TYPE, 1, 0, 0, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 0, 0, 0, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 1, 0, 1, 0, ERR_OK},
        {IMAGE_CHILD_RESULT, 1, 0, 0, 0, ERR_COUNT},
        {IMAGE_CHILD_RESULT, 1, 0, 0, 0, ERR_CANCELED},
    };

    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        assert_int_equal(read_result(bytes_of(results[i], sizeof results[i])), ERR_IO);
        assert_string_equal(error.text, SCRIPTED_REFUSAL);
    }
}

TEST(an_error_has_only_printable_text)
{
    static const uint8_t result[] = {
        IMAGE_CHILD_RESULT, 7, 0, 0, 0, ERR_TLS, 'a', '\n', 0, 0x1b, 0xff, 'b'};

    assert_int_equal(read_result(bytes_of(result, sizeof result)), ERR_TLS);
    assert_string_equal(error.text, "a???\357\277\275b");
}

TEST(a_long_text_is_cut)
{
    char text[2 * ERROR_TEXT_MAX], cut[ERROR_TEXT_MAX];

    memset(text, 'a', sizeof text);
    image_child_read_text(bytes_of(text, sizeof text), cut);
    assert_int_equal(strlen(cut), ERROR_TEXT_MAX - 1);
}
