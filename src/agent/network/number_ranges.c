/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/number_ranges.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"

struct number_range number_ranges_of_network(const struct ip_network *network)
{
    unsigned host_bits = network->base.size * 8u - network->bits;
    __uint128_t hosts = host_bits == 128 ? ~(__uint128_t)0 : ((__uint128_t)1 << host_bits) - 1;
    __uint128_t base = 0;

    for (unsigned i = 0; i < network->base.size; i++) {
        base = base << 8 | network->base.bytes[i];
    }
    return (struct number_range){.first = base & ~hosts, .last = base | hosts};
}

static int compare_ranges(const void *a, const void *b)
{
    const struct number_range *one = a, *other = b;

    return (one->first > other->first) - (one->first < other->first);
}

uint32_t number_ranges_merge(struct number_range *items, uint32_t count)
{
    uint32_t last = 0;

    if (count == 0) {
        return 0;
    }
    qsort(items, count, sizeof *items, compare_ranges);
    for (uint32_t i = 1; i < count; i++) {
        if (items[i].first > items[last].last && items[i].first - items[last].last > 1) {
            items[++last] = items[i];
        } else if (items[i].last > items[last].last) {
            items[last].last = items[i].last;
        }
    }
    return last + 1;
}

uint32_t number_ranges_subtract(struct number_range whole, const struct number_range *holes,
    uint32_t count, struct number_range *out)
{
    uint32_t written = 0;

    for (uint32_t i = 0; i < count && holes[i].first <= whole.last; i++) {
        if (holes[i].last < whole.first) {
            continue;
        }
        if (holes[i].first > whole.first) {
            out[written++] = (struct number_range){whole.first, holes[i].first - 1};
        }
        if (holes[i].last >= whole.last) {
            return written;
        }
        whole.first = holes[i].last + 1;
    }
    out[written] = whole;
    return written + 1;
}

static enum err write_number(
    const char *before, __uint128_t number, unsigned size, struct buffer *out)
{
    unsigned part_bits = size == IP_V4_SIZE ? 8 : 16;
    char text[IP_TEXT_MAX + 4];
    size_t at = 0;

    for (unsigned bits = size * 8; bits > 0; bits -= part_bits) {
        unsigned part = (unsigned)(number >> (bits - part_bits)) & ((1u << part_bits) - 1);

        at += (size_t)snprintf(
            text + at, sizeof text - at, size == IP_V6_SIZE ? "%s%x" : "%s%u", before, part);
        before = size == IP_V6_SIZE ? ":" : ".";
    }
    return buffer_append(out, text, at);
}

enum err number_ranges_write(
    const struct number_range *items, uint32_t count, unsigned size, struct buffer *out)
{
    const char *before = count > 1 ? "{ " : "";

    for (uint32_t i = 0; i < count; i++) {
        TRY(write_number(before, items[i].first, size, out));
        if (items[i].last != items[i].first) {
            TRY(write_number("-", items[i].last, size, out));
        }
        before = ", ";
    }
    return count > 1 ? buffer_append(out, " }", 2) : ERR_OK;
}
