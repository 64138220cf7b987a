/* SPDX-License-Identifier: Apache-2.0 */
#include "security/credential.h"
#include "security/user_tokens.h"
#include "support/alloc_fault.h"
#include "support/case_text.h"
#include "unit/unit.h"

TEST(a_token_is_found_by_its_id)
{
    static const char *const rows[] = {"a", "b"};
    AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;
    char id[CREDENTIAL_ID_MAX + 1];

    assert_int_equal(user_tokens_parse(bytes_of_string("a,ann,1\nb,bob,2"), &tokens, NULL), ERR_OK);
    FOR_ROWS (rows) {
        const struct user_token *user = user_tokens_find(tokens, bytes_of_string(rows[row]));

        credential_name_token(user->hash, id);
        ASSERT_ROW(user_tokens_find_id(tokens, bytes_of_string(id)) == user);
    }
    assert_null(user_tokens_find_id(tokens, bytes_of_string("a")));
}

TEST(nothing_after_the_end_of_the_file_is_read)
{
    const struct bytes rows[] = {bytes_of("a,ann,1,g\n", 7), bytes_of("a,ann,1\rx", 8)};

    FOR_ROWS (rows) {
        AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;
        const struct user_token *user;

        ASSERT_ROW(user_tokens_parse(rows[row], &tokens, NULL) == ERR_OK);
        user = user_tokens_find(tokens, bytes_of_string("a"));
        ASSERT_ROW(text_is(user->uid, "1") && user->groups_count == 0);
    }
}

TEST(an_oversized_file_is_refused)
{
    static uint8_t text[USER_TOKENS_SIZE_MAX + 1];
    struct user_tokens *tokens = NULL;

    assert_int_equal(user_tokens_parse(bytes_of(text, sizeof text), &tokens, NULL), ERR_TOO_BIG);
}

TEST(a_failed_allocation_does_not_shorten_a_token)
{
    static const char *const rows[] = {"secret,ann,1", "\"secret\",ann,1"};

    FOR_ROWS (rows) {
        AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;

        for (long count = 0; tokens == NULL; count++) {
            enum err err;

            alloc_fault_after(count);
            err = user_tokens_parse(bytes_of_string(rows[row]), &tokens, NULL);
            ASSERT_ROW(err == (alloc_fault_end() ? ERR_NO_MEMORY : ERR_OK));
        }
    }
}
