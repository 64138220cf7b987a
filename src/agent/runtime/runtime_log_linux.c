/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/runtime_log_linux.h"

#include <stdio.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"

enum { LOG_MAX = 64 << 10, ARENA_MAX = 16 * LOG_MAX };

bool runtime_log_read_error(const char *path, char out_message[RUNTIME_LOG_MESSAGE_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LOG_MAX};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct error ignored;
    struct bytes rest, line;
    bool is_found = false;

    (void)!folder_read(path, &text, &ignored);
    rest = buffer_bytes(&text);
    while (text_next(&rest, '\n', &line)) {
        const struct doc *level, *message;
        struct doc doc;

        if (doc_json_decode(line, &arena, &doc, NULL) != ERR_OK) {
            continue;
        }
        level = doc_lookup(&doc, "level");
        message = doc_lookup(&doc, "msg");
        if (level != NULL && level->type == DOC_STRING && text_is(doc_bytes(level), "error") &&
            message != NULL && message->type == DOC_STRING) {
            (void)snprintf(
                out_message, RUNTIME_LOG_MESSAGE_SIZE, "%.*s", TEXT_OF(doc_bytes(message)));
            is_found = true;
        }
    }
    return is_found;
}
