/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_address.h"

#include "security/token.h"
#include "unit/unit.h"

TEST(a_given_address_must_be_local)
{
    const struct host_list none = {0};
    char address[HOST_TEXT_MAX] = "";

    assert_int_equal(node_address_find("203.0.113.77", &none, NULL, address, NULL), ERR_CONNECTION);
    assert_int_equal(node_address_find("127.0.0.2", &none, NULL, address, NULL), ERR_OK);
    assert_string_equal(address, "127.0.0.2");
}

TEST(the_token_counts_only_without_servers)
{
    const struct token token = {.addresses = {"127.0.0.1:0"}, .addresses_count = 1};
    const struct host_list none = {0}, unroutable = {.items = {"no port"}, .count = 1};
    char address[HOST_TEXT_MAX] = "", text[TOKEN_TEXT_MAX + 1];

    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    assert_int_equal(node_address_find(NULL, &unroutable, text, address, NULL), ERR_CONNECTION);
    assert_int_equal(node_address_find(NULL, &none, text, address, NULL), ERR_OK);
    assert_string_equal(address, "127.0.0.1");
}
