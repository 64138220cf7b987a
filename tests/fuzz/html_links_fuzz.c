/* SPDX-License-Identifier: Apache-2.0 */
/* Pages that come through a proxy, compressed or not. */
#include "api/http/gzip.h"
#include "api/http/html_links.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/compression.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    const struct html_links links = {bytes_of_string("http://pod"), bytes_of_string("/the/proxy")};
    struct bytes page = bytes_of(base, size);

    /* The prefix is as long as the origin that it may replace. */
    CHECK(html_links_rewrite(&links, page, &out) != ERR_OK || out.size >= size);
    buffer_clear(&out);
    (void)!compression_gunzip(page, &out);
    (void)gzip_is_accepted(page);
    return 0;
}
