/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/nftables_linux.h"

#include <nftables/libnftables.h>
#include <string.h>
#include <unistd.h>

#include "base/library.h"

/* A server and most commands need no packet filter. */
struct libnftables {
#define FUNCTION(name) typeof(name) *name;
#include "agent/network/libnftables.def"
#undef FUNCTION
};

static const char *const functions[] = {
#define FUNCTION(name) #name,
#include "agent/network/libnftables.def"
#undef FUNCTION
};

_Static_assert(sizeof(struct libnftables) == sizeof functions, "one pointer for each name");

static enum err run(
    const struct libnftables *lib, struct nft_ctx *context, const char *text, struct error *error)
{
    const char *reason;

    if (context == NULL || lib->nft_ctx_buffer_output(context) != 0 ||
        lib->nft_ctx_buffer_error(context) != 0) {
        return error_set(error, ERR_NO_MEMORY, "nftables: out of memory");
    }
    if (lib->nft_run_cmd_from_buffer(context, text) == 0) {
        return ERR_OK;
    }
    reason = lib->nft_ctx_get_error_buffer(context);
    reason = reason != NULL ? reason : "";
    return error_set(error, ERR_UNSUPPORTED, "nftables: %.*s", (int)strcspn(reason, "\n"), reason);
}

static enum err load(struct libnftables *lib, struct error *error)
{
    return library_load("libnftables.so.1", functions, sizeof functions / sizeof functions[0],
        (library_function_fn *)lib, error);
}

/* libnftables does not set FD_CLOEXEC on its socket, and does not tell its number. A conmon that
 * inherited it would go on owning the agent's tables. Kernels before 5.11 have no such tables. */
static struct nft_ctx *create_context(const struct libnftables *lib)
{
    struct nft_ctx *context = lib->nft_ctx_new(NFT_CTX_DEFAULT);

    (void)close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
    return context;
}

enum err nftables_ask(const char *text, struct buffer *out_answer, struct error *error)
{
    struct libnftables lib;
    struct nft_ctx *context;
    enum err err = load(&lib, error);

    if (err != ERR_OK) {
        return err;
    }
    context = create_context(&lib);
    if (context != NULL && out_answer != NULL) {
        lib.nft_ctx_output_set_flags(context, NFT_CTX_OUTPUT_HANDLE);
    }
    err = run(&lib, context, text, error);
    if (err == ERR_OK && out_answer != NULL) {
        const char *answer = lib.nft_ctx_get_output_buffer(context);

        err = answer == NULL ? ERR_OK : buffer_append(out_answer, answer, strlen(answer));
    }
    if (context != NULL) {
        lib.nft_ctx_free(context);
    }
    return err;
}

enum err nftables_run(const char *text, struct error *error)
{
    return nftables_ask(text, NULL, error);
}

enum err nftables_hold(struct nft_ctx **owner, const char *text, struct error *error)
{
    struct libnftables lib;
    enum err err = load(&lib, error);

    if (err != ERR_OK) {
        return err;
    }
    *owner = *owner != NULL ? *owner : create_context(&lib);
    return run(&lib, *owner, text, error);
}

void nftables_release(struct nft_ctx **owner)
{
    struct libnftables lib;
    struct error ignored;

    if (*owner != NULL && load(&lib, &ignored) == ERR_OK) {
        lib.nft_ctx_free(*owner);
    }
    *owner = NULL;
}
