/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/config_edit.h"

#include "base/auto.h"
#include "base/byte_order_mark.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/tree.h"

enum { ARENA_MAX = 1 << 20 };

static bool is_setting(struct bytes line, const char *name)
{
    size_t size = strlen(name);

    return text_begins(line, name) &&
           text_begins(text_trim(bytes_of(line.base + size, line.size - size)), ":");
}

static bool is_continuation(struct bytes line)
{
    return text_begins(line, " ") || text_begins(line, "- ") || text_begins(line, "]");
}

static enum err append_setting(struct buffer *text, const char *name, const char *value)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doc setting = doc_object();
    struct tree tree = {.arena = &arena};

    tree_set(&tree, &setting, name, doc_text(value));
    TRY(tree.err);
    return doc_yaml_encode(&setting, text);
}

enum err config_edit_set(struct buffer *text, const char *name, const char *value)
{
    AUTO(buffer_deinit) struct buffer next = {.size_max = text->size_max};
    struct bytes rest = buffer_bytes(text), line;
    bool is_dropped = false;
    struct buffer former;

    rest = byte_order_mark_skip(rest);
    while (text_next(&rest, '\n', &line)) {
        is_dropped = is_setting(line, name) || (is_dropped && is_continuation(line));
        if (!is_dropped) {
            TRY(buffer_append(&next, line.base, line.size));
            TRY(buffer_append(&next, "\n", 1));
        }
    }
    if (value != NULL) {
        TRY(append_setting(&next, name, value));
    }
    former = *text;
    *text = next;
    next = former;
    return ERR_OK;
}
