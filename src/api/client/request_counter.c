/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/request_counter.h"

#include <stdio.h>

#include "base/number.h"

void request_counter_note(struct request_counter *tally, const char *method, unsigned code)
{
    unsigned i = 0;

    while (i < tally->items_count &&
           (tally->items[i].code != code || strcmp(tally->items[i].method, method) != 0)) {
        i++;
    }
    if (i == REQUEST_COUNTER_MAX) {
        return;
    }
    if (i == tally->items_count) {
        (void)snprintf(tally->items[i].method, sizeof tally->items[i].method, "%s", method);
        tally->items[i].code = code;
        tally->items_count++;
    }
    tally->items[i].count++;
}

void request_counter_write(const struct request_counter *tally, struct metric_text *text)
{
    static const char name[] = "rest_client_requests_total";
    char code[NUMBER_TEXT_MAX];

    metric_text_family(text, name, "counter", "Requests to the API server, by response status.");
    for (unsigned i = 0; i < tally->items_count; i++) {
        metric_text_begin(text, name, "");
        metric_text_label(text, "code",
            tally->items[i].code == 0
                ? bytes_of_string("<error>")
                : bytes_of(code, number_write_uint(tally->items[i].code, code)));
        metric_text_label(text, "method", bytes_of_string(tally->items[i].method));
        metric_text_uint(text, tally->items[i].count);
    }
}
