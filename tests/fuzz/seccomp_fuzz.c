/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of allowed system calls. */
#include "agent/runtime/seccomp.h"
#include "base/check.h"
#include "schema/tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct doc capabilities = doc_array();
    struct seccomp_subject subject = {
        .capabilities = &capabilities, .architecture = "amd64", .kernel = "6.1.0-37-amd64"};
    struct error error = {0};
    struct arena arena;
    struct tree tree;
    struct doc profile;

    arena_init(&arena, 16 << 20);
    tree_init(&tree, &arena);
    tree_append(&tree, &capabilities, doc_text("CAP_SYS_CHROOT"));
    if (seccomp_decode(bytes_of(base, size), &subject, &arena, &profile, &error) == ERR_OK) {
        const struct doc *rules = tree_at(&profile, "syscalls");

        CHECK(tree_text(&profile, "defaultAction").base != NULL);
        for (uint32_t i = 0; i < tree_count(rules); i++) {
            CHECK(tree_count(tree_at(&rules->elements[i], "names")) > 0);
        }
    } else {
        CHECK(error.text[0] != '\0');
    }
    if (seccomp_local_decode(bytes_of(base, size), &arena, &profile, &error) == ERR_OK) {
        CHECK(profile.type == DOC_OBJECT);
    }
    arena_deinit(&arena);
    return 0;
}
