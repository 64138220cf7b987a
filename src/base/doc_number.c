/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_number.h"

#include <math.h>

#include "base/check.h"

#define TWO_TO_THE_53 0x1p53
#define TWO_TO_THE_63 0x1p63

bool doc_number_is(const struct doc *doc)
{
    return doc != NULL && (doc->type == DOC_INT || doc->type == DOC_UINT || doc->type == DOC_FLOAT);
}

/* Convert a whole double to an integer. Beyond 2^53 several integers round to `value`; choose the
 * one with the fewest significant digits, as a JSON encoder does. */
static int64_t shortest_integer(double value)
{
    int64_t exact = (int64_t)value;

    for (int64_t unit = 10000; (value >= TWO_TO_THE_53 || value <= -TWO_TO_THE_53) && unit > 1;
         unit /= 10) {
        __int128 rounded = ((__int128)exact + (exact < 0 ? -unit : unit) / 2) / unit * unit;

        if (rounded >= INT64_MIN && rounded <= INT64_MAX && (double)(int64_t)rounded == value) {
            return (int64_t)rounded;
        }
    }
    return exact;
}

struct doc doc_number_canonical(const struct doc *number)
{
    double value = doc_number_value(number);

    if (number->type == DOC_INT) {
        return *number;
    }
    if (value >= -TWO_TO_THE_63 && value < TWO_TO_THE_63 && (double)(int64_t)value == value) {
        return doc_int(shortest_integer(value));
    }
    return doc_float(value);
}

struct doc doc_number_rounded(const struct doc *number)
{
    struct doc real = doc_float(doc_number_value(number));

    return doc_number_canonical(&real);
}

double doc_number_value(const struct doc *number)
{
    CHECK(doc_number_is(number));
    if (number->type == DOC_FLOAT) {
        return number->number;
    }
    return number->type == DOC_INT ? (double)number->integer : (double)number->natural;
}

int doc_number_compare(const struct doc *a, const struct doc *b)
{
    double left = doc_number_value(a), right = doc_number_value(b);

    if (a->type == DOC_INT && b->type == DOC_INT) {
        return (a->integer > b->integer) - (a->integer < b->integer);
    }
    return (left > right) - (left < right);
}

int64_t doc_number_truncate(const struct doc *number)
{
    double value = doc_number_value(number);

    if (number->type == DOC_INT) {
        return number->integer;
    }
    if (value >= TWO_TO_THE_63) {
        return INT64_MAX;
    }
    return value < -TWO_TO_THE_63 ? INT64_MIN : (int64_t)value;
}

void doc_number_write_ieee(const struct doc *number, uint8_t out_bytes[DOC_NUMBER_IEEE_SIZE])
{
    double value = doc_number_value(number);
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    bytes_put_u64(out_bytes, bits);
}

bool doc_number_read_ieee(const uint8_t bytes[DOC_NUMBER_IEEE_SIZE], struct doc *out_number)
{
    uint64_t bits = bytes_get_u64(bytes);
    struct doc number;
    double value;

    memcpy(&value, &bits, sizeof value);
    if (!isfinite(value)) {
        return false;
    }
    number = doc_float(value);
    *out_number = doc_number_canonical(&number);
    return true;
}
