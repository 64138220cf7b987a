/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a real archive after damage. Each four bytes of the input change one byte of the file. */
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_sim.h"
#include "log/repair/lmdb_check.h"
#include "support/archive_rig.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FILE_MAX = 1 << 20 };

static size_t create_archive(uint8_t *out)
{
    AUTO(archive_rig_deinit) struct archive_rig rig;
    FILE *file;
    size_t size;

    archive_rig_init(&rig);
    for (int i = 0; i < 8; i++) {
        CHECK(archive_rig_append(&rig, 10, i % 4 == 0 ? 500 : 100) == ERR_OK);
    }
    file = fopen(store_rig_path(&rig.rig, "archive"), "rb");
    CHECK(file != NULL);
    size = fread(out, 1, FILE_MAX, file);
    CHECK(size > 0 && size < FILE_MAX && fclose(file) == 0);
    return size;
}

static enum err check(struct env *env, struct bytes content)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    struct error error = {0};

    CHECK(env_file_open(env, "archive", ENV_FILE_CREATE, &file, NULL) == ERR_OK);
    CHECK(env_file_write(file, 0, &content, 1) == ERR_OK);
    return lmdb_check_file(env, "archive", &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t intact[FILE_MAX], damaged[FILE_MAX];
    static size_t file_size;
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    enum err err;

    if (file_size == 0) {
        file_size = create_archive(intact);
    }
    memcpy(damaged, intact, file_size);
    for (size_t at = 0; at + 4 <= size; at += 4) {
        damaged[(data[at] * 4096u + bytes_get_u16(data + at + 1) % 4096u) % file_size] ^=
            data[at + 3];
    }
    CHECK(env_sim_create(1, &sim) == ERR_OK);
    err = check(env_sim_host_env(env_sim_host_create(sim, "a")), bytes_of(damaged, file_size));
    CHECK(err == ERR_OK || (err == ERR_CORRUPT && size >= 4));
    return 0;
}
