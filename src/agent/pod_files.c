/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_files.h"

#include <stdio.h>

#include "base/buffer.h"
#include "base/text.h"
#include "schema/tree.h"

/* A text that grows; the first failure sticks. */
struct sheet {
    struct buffer text;
    enum err err;
};

static void add(struct sheet *sheet, struct bytes text)
{
    if (sheet->err == ERR_OK && text.size > 0) {
        sheet->err = buffer_append(&sheet->text, text.base, text.size);
    }
}

static void add_text(struct sheet *sheet, const char *text)
{
    add(sheet, bytes_of_string(text));
}

static const char *finish(struct sheet *sheet, struct arena *arena)
{
    uint8_t *copy;

    add(sheet, bytes_of("", 1));
    copy = sheet->err == ERR_OK ? arena_copy(arena, buffer_bytes(&sheet->text)) : NULL;
    buffer_deinit(&sheet->text);
    return (const char *)copy;
}

static void add_aliases(struct sheet *sheet, const struct doc *aliases)
{
    if (tree_count(aliases) > 0) {
        add_text(sheet, "\n# Entries added by HostAliases.\n");
    }
    for (uint32_t i = 0; i < tree_count(aliases); i++) {
        const struct doc *names = tree_at(&aliases->elements[i], "hostnames");
        add(sheet, tree_text(&aliases->elements[i], "ip"));
        for (uint32_t k = 0; k < tree_count(names); k++) {
            add_text(sheet, "\t");
            if (names->elements[k].type == DOC_STRING) {
                add(sheet, doc_bytes(&names->elements[k]));
            }
        }
        add_text(sheet, "\n");
    }
}

/* The pod's names at that address. */
static void add_own_line(struct sheet *sheet, const struct pod_spec *spec, const char *address)
{
    const struct doc *doc = tree_at(spec->pod, "spec");
    struct bytes subdomain = tree_text(doc, "subdomain");
    struct bytes name = pod_spec_hostname(spec);
    bool is_in_domain = subdomain.size > 0 && tree_at(doc, "hostnameOverride") == NULL;

    if (address == NULL || address[0] == '\0') {
        return;
    }
    add_text(sheet, address);
    add_text(sheet, "\t");
    if (is_in_domain) {
        add(sheet, name);
        add_text(sheet, ".");
        add(sheet, subdomain);
        add_text(sheet, ".");
        add(sheet, spec->namespace);
        add_text(sheet, ".svc.");
        add_text(sheet, spec->cluster_domain);
        add_text(sheet, "\t");
    }
    add(sheet, name);
    add_text(sheet, "\n");
}

static void add_own_lines(
    struct sheet *sheet, const struct pod_spec *spec, const char *address, const char *address6)
{
    add_text(sheet, "# Kubernetes-managed hosts file.\n"
                    "127.0.0.1\tlocalhost\n"
                    "::1\tlocalhost ip6-localhost ip6-loopback\n"
                    "fe00::0\tip6-localnet\n"
                    "fe00::0\tip6-mcastprefix\n"
                    "fe00::1\tip6-allnodes\n"
                    "fe00::2\tip6-allrouters\n");
    add_own_line(sheet, spec, address);
    add_own_line(sheet, spec, address6);
}

const char *pod_files_hosts(const struct pod_spec *spec, const char *address, const char *address6,
    struct bytes of_node, struct arena *arena)
{
    struct sheet sheet = {0};

    buffer_init(&sheet.text, arena->size_max);
    if (spec->is_host_network) {
        add_text(&sheet, "# Kubernetes-managed hosts file (host network).\n");
        add(&sheet, of_node);
    } else {
        add_own_lines(&sheet, spec, address, address6);
    }
    add_aliases(&sheet, tree_at(spec->pod, "spec.hostAliases"));
    return finish(&sheet, arena);
}

/* -- Output ------------------------------------------------------------------------------------ */

enum err pod_files_folder(
    const char *data_dir, const struct pod_spec *spec, char out_path[POD_FILES_PATH_MAX])
{
    int size = snprintf(out_path, POD_FILES_PATH_MAX, "%s/logs/%.*s_%.*s_%.*s", data_dir,
        TEXT_OF(spec->namespace), TEXT_OF(spec->name), TEXT_OF(spec->uid));

    return size > 0 && size < POD_FILES_PATH_MAX ? ERR_OK : ERR_TOO_BIG;
}

enum err pod_files_output(const char *data_dir, const struct pod_spec *spec, struct bytes container,
    uint32_t attempt, char out_path[POD_FILES_PATH_MAX])
{
    char folder[POD_FILES_PATH_MAX];
    enum err err = pod_files_folder(data_dir, spec, folder);
    int size = err != ERR_OK ? -1
                             : snprintf(out_path, POD_FILES_PATH_MAX, "%s/%.*s/%u.log", folder,
                                   TEXT_OF(container), attempt);

    return size > 0 && size < POD_FILES_PATH_MAX ? ERR_OK : ERR_TOO_BIG;
}
