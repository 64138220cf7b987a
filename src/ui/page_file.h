/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The static files of the web UI (`reckon ui`). Their sources are in src/ui/page, and
 * they are embedded in the binary.
 */
#ifndef UI_PAGE_FILE_H
#define UI_PAGE_FILE_H

#include "base/bytes.h"

struct page_file {
    const char *name; /* "app.js"; NULL ends the table. */
    const char *type; /* Content-Type. */
    struct bytes content;
};

extern const struct page_file page_files[];

#endif
