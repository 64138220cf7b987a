/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/network/port_list.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

TEST(an_item_without_a_protocol_stands_for_all)
{
    struct port_bitmap bitmap = {0};

    port_bitmap_add(&bitmap, bytes_of_string("53/UDP, 8000-8002,65535/SCTP"));
    assert_true(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_UDP, 53)));
    assert_false(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_TCP, 53)));
    assert_true(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_TCP, 8000)));
    assert_true(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_SCTP, 8002)));
    assert_false(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_TCP, 8003)));
    assert_true(port_bitmap_has(&bitmap, PORT_LIST_KEY(PORT_SCTP, 65535)));
}

TEST(invalid_items_are_refused)
{
    static const char *const lists[] = {
        "0", "65536", "9-8", "-8", "8-", "1-2-3", "80/", "80/tcp", "/TCP", "80,,81", "none"};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        assert_false(port_list_each(bytes_of_string(lists[i]), NULL, NULL));
    }
}

TEST(consecutive_ports_of_one_protocol_become_a_range)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    uint32_t keys[] = {PORT_LIST_KEY(PORT_UDP, 1), 82, 80, 81, 81, 65535, 443};

    assert_true(text_is(port_list_format(&arena, keys, sizeof keys / sizeof keys[0]),
        "80-82/TCP,443/TCP,65535/TCP,1/UDP"));
    assert_non_null(port_list_format(&arena, keys, 0).base);
}
