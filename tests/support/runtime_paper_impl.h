/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of runtime_paper share: the paper.
 */
#ifndef SUPPORT_RUNTIME_PAPER_IMPL_H
#define SUPPORT_RUNTIME_PAPER_IMPL_H

#include "base/arena.h"
#include "support/runtime_paper.h"

#define RUNTIME_PAPER_IMAGES_MAX 256

struct thing {
    struct arena arena; /* Of the copy. */
    bool is_there;
    bool is_lost; /* Of a sandbox: the machine has restarted since. */
    union {
        struct runtime_paper_sandbox sandbox;
        struct runtime_paper_container container;
    };
};

struct refusal {
    unsigned count; /* Calls to refuse. */
    struct error error;
};

struct handle;

struct runtime_paper {
    struct thing *sandboxes;
    struct thing *containers;
    unsigned sandboxes_count; /* Used places, empty ones too. */
    unsigned containers_count;
    char *images[RUNTIME_PAPER_IMAGES_MAX];
    unsigned images_count;
    struct refusal refusals[RUNTIME_PAPER_CALLS];
    uint64_t delays_ms[RUNTIME_PAPER_CALLS];
    int calls[RUNTIME_PAPER_CALLS];
    const char *unknown_images;
    bool ignores_term;
    uint64_t written;
    unsigned cpu_millis;
    runtime_paper_exec_fn on_exec;
    void *exec_data;
    struct handle *handle; /* NULL: no agent. */
    char *notes;
    size_t notes_size;
};

/* Say what it has used: a container since it was started, the machine since ever. */
void runtime_paper_gauge(
    const struct runtime_paper *paper, struct env *env, struct runtime_gauge *gauge);

#endif
