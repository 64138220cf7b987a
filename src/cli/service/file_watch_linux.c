/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/file_watch_linux.h"

#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/output/shown_print.h"
#include "cli/service/server_user_linux.h"

enum { PERIOD_S = 1, SILENCE_MAX_S = 30, MODE_PRIVATE = 0600 };

static enum err write_status(const char *text, struct error *error)
{
    return folder_write(FILE_WATCH_STATUS, bytes_of_string(text), MODE_PRIVATE, false, error);
}

/* To change the group, to look into directories of other users, and to test the user's access. */
static enum err drop_capabilities(struct error *error)
{
    const uint32_t needed =
        1U << CAP_CHOWN | 1U << CAP_DAC_READ_SEARCH | 1U << CAP_SETUID | 1U << CAP_SETGID;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    uint32_t kept;

    if (syscall(SYS_capget, &header, sets) != 0) {
        return folder_fail(error, "read", "the capabilities");
    }
    kept = sets[0].permitted & needed;
    memset(sets, 0, sizeof sets);
    sets[0].permitted = sets[0].effective = kept;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(SYS_capset, &header, sets) == 0
               ? ERR_OK
               : folder_fail(error, "drop", "the capabilities");
}

enum err file_watch_detach(struct error *error)
{
    pid_t child;

    TRY(drop_capabilities(error));
    TRY(write_status("", error));
    child = fork();
    if (child > 0) {
        _exit(0);
    }
    return child == 0 ? ERR_OK : folder_fail(error, "start", "a background process");
}

void file_watch_run(const struct service_setup *server, const char *hidden)
{
    const struct server_files_options options = {
        .is_running = true, .has_servers_environment = true, .report = stdout, .hidden = hidden};
    struct error last = {0};

    for (;;) {
        struct error error = {0};
        enum err err = server_user_transfer(server, options, NULL, &error);

        (void)fflush(stdout);
        if (err != ERR_OK && strcmp(error.text, last.text) != 0) {
            shown_text_print_error("service watch", err, &error);
        }
        last = error;
        (void)!write_status(err != ERR_OK ? error.text : "", NULL); /* doctor sees its age. */
        (void)sleep(PERIOD_S);
    }
}

void file_watch_check(const char *status_path, struct doctor_finding *out_finding)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = ERROR_TEXT_MAX};
    struct stat status;

    *out_finding = (struct doctor_finding){
        .name = "files", .text = "the server can read the files that its settings name"};
    if (stat(status_path, &status) != 0 || time(NULL) - status.st_mtime > SILENCE_MAX_S ||
        folder_read(status_path, &text, NULL) != ERR_OK) {
        *out_finding = (struct doctor_finding){.name = "files",
            .state = DOCTOR_WARNING,
            .text = "reckon service watch does not run or is stuck, so the server cannot read "
                    "files that are replaced with mode 0600",
            .next = "systemctl restart reckon-server"};
    } else if (text.size > 0) {
        out_finding->state = DOCTOR_WARNING;
        (void)snprintf(
            out_finding->text, sizeof out_finding->text, "%.*s", TEXT_OF(buffer_bytes(&text)));
    }
}
