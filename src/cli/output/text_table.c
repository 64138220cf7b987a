/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/text_table.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/shown_text.h"
#include "base/text.h"

enum { CELL_MAX = 1024, GAP = 2 };

void text_table_init(struct text_table *table)
{
    *table = (struct text_table){.text = {.size_max = TEXT_TABLE_SIZE_MAX}};
}

void text_table_deinit(struct text_table *table)
{
    buffer_deinit(&table->text);
}

static void append(struct text_table *table, const char *byte)
{
    table->err = table->err == ERR_OK ? buffer_append(&table->text, byte, 1) : table->err;
}

/* Count UTF-8 characters, assuming that each is one column wide. */
static unsigned width_of(struct bytes text)
{
    unsigned width = 0;

    for (size_t i = 0; i < text.size; i++) {
        width += (text.base[i] & 0xc0) != 0x80;
    }
    return width;
}

void text_table_add(struct text_table *table, struct bytes text)
{
    size_t before = table->text.size;
    unsigned width;

    CHECK(table->column < TEXT_TABLE_COLUMNS_MAX);
    if (table->err != ERR_OK) {
        return;
    }
    table->err = shown_text_append(text, false, &table->text);
    width = width_of(buffer_rest(&table->text, before, SIZE_MAX));
    if (width <= TEXT_TABLE_WIDTH_MAX && width > table->widths[table->column]) {
        table->widths[table->column] = width;
    }
    append(table, "\t");
    table->column++;
}

void text_table_format(struct text_table *table, const char *format, ...)
{
    char cell[CELL_MAX];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(cell, sizeof cell, format, args);
    va_end(args);
    CHECK(size >= 0);
    text_table_add(table, bytes_of(cell, (size_t)size < sizeof cell ? (size_t)size : CELL_MAX - 1));
}

void text_table_end_line(struct text_table *table)
{
    append(table, "\n");
    table->column = 0;
}

static enum err write_line(const struct text_table *table, struct bytes line, struct buffer *out)
{
    unsigned missing = 0; /* Padding to write before the next non-empty cell. */
    enum err err = ERR_OK;
    struct bytes cell;

    for (unsigned i = 0; err == ERR_OK && text_next(&line, '\t', &cell); i++) {
        unsigned width = width_of(cell);
        for (; err == ERR_OK && cell.size > 0 && missing > 0; missing--) {
            err = buffer_append(out, " ", 1);
        }
        err = err == ERR_OK ? buffer_append(out, cell.base, cell.size) : err;
        missing += GAP + (width < table->widths[i] ? table->widths[i] - width : 0);
    }
    return err == ERR_OK ? buffer_append(out, "\n", 1) : err;
}

enum err text_table_write(const struct text_table *table, struct buffer *out)
{
    struct bytes rest = buffer_bytes(&table->text);
    enum err err = table->err;
    struct bytes line;

    while (err == ERR_OK && text_next(&rest, '\n', &line)) {
        err = write_line(table, line, out);
    }
    return err;
}
