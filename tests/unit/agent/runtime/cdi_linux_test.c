/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/cdi_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/cdi.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static char directory[] = "/tmp/reckon-cdi-XXXXXX";

static void put(const char *name)
{
    const char *text = "{cdiVersion: 0.6.0, kind: a.io/b, devices: [{name: c, containerEdits: "
                       "{deviceNodes: [{path: /dev/null}]}}]}";
    char path[64];

    snprintf(path, sizeof path, "%s/%s", directory, name);
    assert_int_equal(folder_write(path, bytes_of_string(text), 0600, false, NULL), ERR_OK);
}

static enum err resolve(const char *text, struct doc *out_edits)
{
    return cdi_linux_resolve(bytes_of_string(text), (const char *[]){directory, NULL},
        yaml_doc_arena(), out_edits, &(struct error){0});
}

TEST(names_and_device_nodes_are_resolved)
{
    const char *named = "[{\"cdiDevices\":[\"a.io/b=c\"]}]";
    struct doc edits, config = *yaml_doc("{process: {user: {uid: 1000}}}");

    assert_non_null(mkdtemp(directory));
    assert_int_equal(resolve(named, &edits), ERR_NOT_FOUND);
    put("one.yaml");
    assert_int_equal(resolve(named, &edits), ERR_OK);
    yaml_doc_assert(tree_at(&edits.elements[edits.count - 1], "deviceNodes.0.minor"), "3");
    assert_int_equal(cdi_apply(&edits, yaml_doc_arena(), &config, NULL), ERR_OK);
    yaml_doc_assert(tree_at(&config, "linux.devices.0.uid"), "1000");
    put("two.yaml");
    assert_int_equal(resolve(named, &edits), ERR_CONFLICT);
    assert_int_equal(resolve("[{\"deviceNodes\":[{\"path\":\"/\"}]}]", &edits), ERR_INVALID);
    assert_int_equal(folder_remove(directory, NULL), ERR_OK);
}

TEST(a_directory_stands_for_its_nodes)
{
    const char *text = "[{\"deviceNodes\":[{\"path\":\"/d\",\"hostPath\":\"/dev\"}]}]";
    const struct doc *nodes;
    struct doc edits;
    unsigned found = 0;

    assert_int_equal(resolve(text, &edits), ERR_OK);
    nodes = tree_at(&edits, "0.deviceNodes");
    for (uint32_t i = 0; i < nodes->count; i++) {
        found += tree_is_word(tree_text(&nodes->elements[i], "path"), "/d/null") &&
                 tree_at(&nodes->elements[i], "uid") != NULL;
    }
    assert_int_equal(found, 1);
}

TEST(the_missing_source_of_a_mount_is_created)
{
    char parent[] = "/tmp/reckon-cdi-XXXXXX", path[64], text[200];
    struct stat status;
    struct doc edits;

    assert_non_null(mkdtemp(parent));
    snprintf(path, sizeof path, "%s/new", parent);
    snprintf(text, sizeof text, "[{\"mounts\":[{\"hostPath\":\"%s\"},{\"hostPath\":\"%s\"}]}]",
        parent, path);
    assert_int_equal(resolve(text, &edits), ERR_OK);
    assert_true(stat(path, &status) == 0 && status.st_mode == (S_IFDIR | 0755));
    assert_true(stat(parent, &status) == 0 && status.st_mode == (S_IFDIR | 0700));
    assert_int_equal(folder_remove(parent, NULL), ERR_OK);
}
