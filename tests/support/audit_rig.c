/* SPDX-License-Identifier: Apache-2.0 */
#include "support/audit_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/text.h"
#include "support/yaml_doc.h"

const char *audit_rig_path(const struct reckon_rig *rig, const char *name)
{
    return (const char *)text_format(yaml_doc_arena(), "%s/%s", rig->dir, name).base;
}

const char *audit_rig_write(const struct reckon_rig *rig, const char *name, const char *text)
{
    const char *path = audit_rig_path(rig, name);
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return path;
}

const char *audit_rig_read(const struct reckon_rig *rig, const char *name)
{
    static char text[RECKON_RIG_TEXT_MAX];
    FILE *file = fopen(audit_rig_path(rig, name), "r");
    size_t size;

    if (file == NULL) {
        return NULL;
    }
    size = fread(text, 1, sizeof text, file);
    assert_int_equal(fclose(file), 0);
    assert_true(size < sizeof text);
    text[size] = '\0';
    return (const char *)arena_copy(yaml_doc_arena(), bytes_of(text, size + 1));
}

unsigned audit_rig_count(const char *text, const char *part)
{
    unsigned count = 0;

    for (text = strstr(text, part); text != NULL; text = strstr(text + 1, part)) {
        count++;
    }
    return count;
}

void audit_rig_put(struct reckon_rig *rig, int number, const char *name)
{
    assert_int_equal(reckon_rig_run(rig, "object", "put",
                         text_format(yaml_doc_arena(), "/configmaps/default/%s", name).base,
                         "--data", rig->servers[number].data, NULL),
        0);
}

void audit_rig_await(struct reckon_rig *rig, int number)
{
    uint64_t index = reckon_rig_figure(rig, number, "appliedIndex");

    (void)reckon_rig_await_figure(rig, number, "auditIndex", index);
}
