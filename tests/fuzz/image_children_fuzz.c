/* SPDX-License-Identifier: Apache-2.0 */
/* What the children that pull and unpack images send to the agent. The first byte selects the job.
 * For an unpacking, the second is the number of bytes from the decompressor. */
#include "agent/images/children/registry_proxy_linux.h"
#include "agent/images/children/unpack_child_linux.h"
#include "agent/images/children/unpack_proxy_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/trace.h"
#include "base/utf8.h"
#include "support/confinement/scripted_child.h"

/* Nobody reads the agent's responses, so they must fit into the socket. */
enum { INPUT_MAX = 400, OFFSET = 7 };

enum job { JOB_DOCUMENT, JOB_DIGEST, JOB_BLOB, JOB_UNPACK, JOBS };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static enum err on_begin(void *data, uint64_t offset)
{
    bool *has_begun = data;

    CHECK(!*has_begun);
    CHECK(offset == 0 || offset == OFFSET);
    *has_begun = true;
    return ERR_OK;
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    CHECK(*(const bool *)data);
    CHECK(bytes.size > 0);
    return ERR_OK;
}

static enum err pull(enum job job, struct bytes input, struct error *error)
{
    static const struct registry_endpoint endpoint = {.reference = {.domain = "a", .path = "b"}};
    static const struct registry_options options = {.endpoint = &endpoint};
    AUTO(scripted_child_deinit) struct scripted_child fake = scripted_child_of_bytes(input);
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    struct registry_proxy proxy = {.child = fake.child, .options = &options};
    bool has_begun = false;
    const struct registry_sink sink = {
        .on_begin = on_begin, .on_bytes = on_bytes, .data = &has_begun};
    char digest[REFERENCE_DIGEST_SIZE + 1] = "";
    enum err err;

    if (job == JOB_DOCUMENT) {
        return registry_proxy_get_document(&proxy, "1", true, &text, error);
    }
    if (job == JOB_BLOB) {
        return registry_proxy_get_blob(&proxy, "sha256:0", OFFSET, &sink, error);
    }
    err = registry_proxy_find_digest(&proxy, "1", digest, error);
    CHECK(err != ERR_OK || reference_is_digest(bytes_of_string(digest)));
    return err;
}

/* The directory takes no attributes. No data has the digest. */
static enum err unpack(struct bytes input, size_t split, struct error *error)
{
    static uint8_t blocks[2][UNPACK_CHILD_BLOCK_SIZE];
    AUTO(scripted_child_deinit)
    struct scripted_child first = scripted_child_of_bytes(bytes_of(input.base, split));
    AUTO(scripted_child_deinit)
    struct scripted_child second =
        scripted_child_of_bytes(bytes_of(input.base + split, input.size - split));
    const struct unpack_peer decompressor = {.child = first.child, .block = blocks[0]};
    const struct unpack_peer unpacker = {.child = second.child, .block = blocks[1]};
    struct unpack_job job = {.dir = "/proc/self/fdinfo", .diff_id = "sha256:0"};
    enum err err = unpack_proxy_relay(&job, &decompressor, &unpacker, error);

    CHECK(err != ERR_OK);
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct error error = {0};
    enum err err;

    if (size < 2 || size > INPUT_MAX) {
        return 0;
    }
    trace_set_level(TRACE_ERROR);
    err = base[0] % JOBS == JOB_UNPACK
              ? unpack(bytes_of(base + 2, size - 2), base[1] % (size - 1), &error)
              : pull(base[0] % JOBS, bytes_of(base + 1, size - 1), &error);
    CHECK(err == error.code);
    CHECK(err != ERR_CANCELED);
    CHECK(utf8_is_valid(bytes_of_string(error.text)));
    CHECK(strpbrk(error.text, "\n\r\033") == NULL);
    return 0;
}
