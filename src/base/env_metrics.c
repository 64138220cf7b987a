/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"

enum { TEXT_MAX = 1024, CENTI = 10000000 /* Nanoseconds of a tick. */ };

/* Field numbers in /proc/self/stat (proc(5)). */
enum { USER = 14, SYSTEM = 15, START = 22, SIZE = 23, PAGES = 24, FIELDS = 25 };

static struct bytes read_text(const char *path, char text[TEXT_MAX])
{
    FILE *file = fopen(path, "re");
    size_t size = file == NULL ? 0 : fread(text, 1, TEXT_MAX, file);

    if (file != NULL) {
        (void)fclose(file);
    }
    return bytes_of(text, size);
}

/* Field 2, the command name, is in parentheses and may contain any character. */
static bool read_stat(uint64_t out_fields[FIELDS])
{
    char text[TEXT_MAX];
    struct bytes all = read_text("/proc/self/stat", text);
    const uint8_t *name_end = all.size == 0 ? NULL : memrchr(all.base, ')', all.size);
    struct bytes rest, field;
    unsigned i = 3;

    if (name_end == NULL) {
        return false;
    }
    rest = text_trim(bytes_of(name_end + 1, all.size - (size_t)(name_end + 1 - all.base)));
    for (; i < FIELDS && text_next(&rest, ' ', &field); i++) {
        out_fields[i] = 0; /* Some fields are negative or not numeric. */
        (void)text_read_uint(field, &out_fields[i]);
    }
    return i == FIELDS;
}

/* The boot time in Unix seconds, or 0 if unknown. */
static uint64_t read_boot_time(void)
{
    static const char name[] = "btime ";
    FILE *file = fopen("/proc/stat", "re");
    char line[TEXT_MAX];
    uint64_t seconds = 0;

    while (file != NULL && seconds == 0 && fgets(line, sizeof line, file) != NULL) {
        struct bytes text = bytes_of_string(line);
        if (text_begins(text, name)) {
            (void)text_read_uint(
                bytes_of(text.base + strlen(name), text.size - strlen(name) - 1), &seconds);
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return seconds;
}

static uint64_t count_files(void)
{
    DIR *directory = opendir("/proc/self/fd");
    uint64_t count = 0;

    while (directory != NULL && readdir(directory) != NULL) {
        count++;
    }
    if (directory != NULL) {
        (void)closedir(directory);
    }
    return count > 3 ? count - 3 : 0; /* Exclude ".", ".." and our own descriptor. */
}

static void add_version(struct metric_text *text, const char *version)
{
    static const char name[] = "kubernetes_build_info";
    struct bytes rest = bytes_of_string(version + (version[0] == 'v'));
    struct bytes major = {0}, minor = {0};

    (void)(text_next(&rest, '.', &major) && text_next(&rest, '.', &minor));
    metric_text_family(text, name, "gauge", "The Kubernetes version that this process implements.");
    metric_text_begin(text, name, "");
    metric_text_label(text, "git_version", bytes_of_string(version));
    metric_text_label(text, "major", major);
    metric_text_label(text, "minor", minor);
    metric_text_uint(text, 1);
}

void env_metrics_write(struct metric_text *text, const char *version)
{
    static const char cpu[] = "process_cpu_seconds_total";
    uint64_t fields[FIELDS];

    add_version(text, version);
    if (!read_stat(fields)) {
        return;
    }
    metric_text_family(text, cpu, "counter", "CPU time used by the process.");
    metric_text_begin(text, cpu, "");
    metric_text_seconds(text, (fields[USER] + fields[SYSTEM]) * CENTI);
    metric_text_single(text, "process_resident_memory_bytes", "gauge",
        "Resident memory of the process.", fields[PAGES] * (uint64_t)sysconf(_SC_PAGESIZE));
    metric_text_single(text, "process_virtual_memory_bytes", "gauge",
        "Virtual memory size of the process.", fields[SIZE]);
    metric_text_single(text, "process_open_fds", "gauge", "Open file descriptors.", count_files());
    env_metrics_write_start(text);
}

void env_metrics_write_start(struct metric_text *text)
{
    static const char start[] = "process_start_time_seconds";
    uint64_t boot_s = read_boot_time();
    uint64_t fields[FIELDS];

    if (boot_s > 0 && read_stat(fields)) {
        metric_text_family(text, start, "gauge", "Start time of the process in Unix time.");
        metric_text_begin(text, start, "");
        metric_text_seconds(text, boot_s * 1000000000 + fields[START] * CENTI);
    }
}
