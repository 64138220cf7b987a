/* SPDX-License-Identifier: Apache-2.0 */
/* Reads arbitrary bytes as a list of pending purges, and as an inventory of Merkle hashes. */
#include "base/check.h"
#include "log/transfer/tree_transfer.h"
#include "server/repair/purge_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes input = bytes_of(data, size);
    struct purge_list list;

    CHECK(tree_transfer_covers(input, input) == (size % 8 == 0));
    if (purge_list_decode(input, &list) == ERR_OK) {
        CHECK(tree_transfer_covers(input, list.indexes));
    }
    return 0;
}
