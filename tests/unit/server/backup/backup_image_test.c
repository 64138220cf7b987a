/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_image.h"

#include "base/auto.h"
#include "server/backup/backup_object.h"
#include "unit/unit.h"

static enum err count_part(void *data, struct bytes part)
{
    uint64_t *size = data;

    assert_int_equal(*size % BACKUP_PIECE_SIZE, 0);
    *size += part.size;
    return ERR_OK;
}

TEST(only_the_last_part_is_short)
{
    static uint8_t body[1 << 20];
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(view_release) struct view *view = NULL;
    uint64_t counted = 0, size = 0;

    for (uint8_t i = 1; i <= 9; i++) {
        const uint8_t key[] = {0, 'r', 0, 0, (uint8_t)('a' + i)};

        object_unref(object_map_put(
            &map, object_create(&(struct object_parts){.key = bytes_of(key, sizeof key),
                      .uid = body,
                      .created_revision = i,
                      .revision = i,
                      .body = bytes_of(body, sizeof body)})));
    }
    view = view_create(&map, NULL, NULL, &(struct view_stat){.count = 9, .revision = 9});
    assert_int_equal(backup_image_encode(view, count_part, &counted, &size), ERR_OK);
    assert_int_equal(size, counted);
    assert_int_equal(size / sizeof body, 9);
}
