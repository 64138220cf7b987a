/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one simulated cluster per seed, on virtual time. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/compression.h"
#include "sim/cluster/kube_sim.h"
#include "sim/cluster/profile/workload_burst.h"
#include "sim/cluster/restore_sim.h"
#include "sim/cluster/rollback_sim.h"
#include "sim/cluster/stalls/stall_detector.h"

enum { TROUBLE_MS = 50000, LONG_MS = 150000, LONG_EVERY = 10, SLICE_MS = 2000 };

struct run_options {
    struct kube_sim_options kube;
    uint64_t count;
    bool is_twice, is_bare;
    const char *log; /* A file that gets the log of the first seed; NULL: none. */
    const char *program;
};

static const char usage[] =
    "usage: kube_sim_run [--seed N] [--count N] [--servers N] [--nodes N] [--back]\n"
    "                 [--rollback] [--restore] [--bare] [--twice] [--log FILE] [--verbose]\n"
    "\n"
    "Runs a whole cluster per seed: servers, nodes and users in one process on virtual time.\n"
    "\n"
    "  --seed N     the first seed (default 1)\n"
    "  --count N    how many seeds (default 1)\n"
    "  --servers N  1 or 3 (default 1)\n"
    "  --nodes N    from 1 to 8 (default 3)\n"
    "  --back       little but ways back, each with a leader that may die before its answer\n"
    "  --rollback   check that rollbacks do what their plans say, and nothing else\n"
    "  --restore    restore the only server to earlier points while the nodes keep running\n"
    "  --bare       without the production settings and bursts that the seed selects\n"
    "  --twice      run each seed twice and compare the hashes\n"
    "  --log FILE   write the log, packed: tests/golden/decisions-2.bin is that of --seed 49\n"
    "  --verbose    tell what happens\n";

static void write_log(struct sim_plane *plane, const char *path)
{
    AUTO(buffer_deinit) struct buffer log = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer packed = {.size_max = SIZE_MAX};
    FILE *file = fopen(path, "w");

    CHECK(file != NULL);
    sim_plane_copy_log(plane, &log);
    CHECK(compression_pack(buffer_bytes(&log), &packed) == ERR_OK);
    CHECK(fwrite(packed.base, 1, packed.size, file) == packed.size);
    CHECK(fclose(file) == 0);
}

/* Run one seed and return its hash. `out_is_well` is true if all checks passed. */
static uint64_t run(const struct kube_sim_options *options, const char *log, bool *out_is_well)
{
    struct kube_sim *kube = kube_sim_create(options);
    struct stall_detector stalls;
    char profile[PROFILE_TEXT_SIZE];
    uint64_t calm_ms = 0, hash, decisions;

    /* Some seeds run long enough for CronJobs to create several Jobs. */
    kube_sim_run(kube, options->seed % LONG_EVERY == 0 ? LONG_MS : TROUBLE_MS, false);
    stall_detector_init(&stalls, kube, true);
    while (sim_plane_fault(kube->plane) == NULL && !kube_sim_has_converged(kube, &stalls)) {
        kube_sim_run(kube, SLICE_MS, true);
        calm_ms += SLICE_MS;
    }
    workload_burst_check(kube);
    hash = env_sim_hash(kube->plane->sim);
    decisions = sim_plane_fault(kube->plane) == NULL ? sim_plane_retry(kube->plane) : 0;
    if (sim_plane_fault(kube->plane) == NULL) {
        rollback_client_check(kube);
    }
    *out_is_well = sim_plane_fault(kube->plane) == NULL;
    if (log != NULL) {
        write_log(kube->plane, log);
    }
    printf("seed %" PRIu64 " (%s): %s%s%" PRIu64 " entries, %" PRIu64 " requests, %" PRIu64
           " refused, %" PRIu64 " containers ended, %" PRIu64 " nodes harmed, %" PRIu64
           " ways back, %" PRIu64 " leaders killed meanwhile, %" PRIu64
           " entries that led back, %" PRIu64
           " decisions made again, origins %.1f%% of the log, at rest after %" PRIu64
           " s, hash %016" PRIx64 "\n",
        options->seed, production_profile_describe(&kube->profile, profile),
        *out_is_well ? "" : sim_plane_fault(kube->plane), *out_is_well ? "" : "; ",
        kube->plane->entries, kube->requests, kube->refusals, kube->exits, kube->harms,
        kube->returns, kube->kills, kube->backs, decisions,
        (double)kube->plane->origins_permille / 10, calm_ms / 1000, hash);
    fflush(stdout);
    if (!*out_is_well && options->is_verbose) {
        sim_plane_tell(kube->plane);
    }
    kube_sim_destroy(&kube);
    return hash;
}

static uint64_t run_either(
    const struct kube_sim_options *options, const char *log, bool *out_is_well)
{
    if (options->is_restore) {
        return restore_sim_run(options, out_is_well);
    }
    return options->is_rollback ? rollback_sim_run(options, out_is_well)
                                : run(options, log, out_is_well);
}

static const char *mode_flag(const struct kube_sim_options *kube)
{
    if (kube->is_rollback) {
        return " --rollback";
    }
    if (kube->is_restore) {
        return " --restore";
    }
    if (kube->is_back) {
        return " --back";
    }
    return "";
}

static bool run_seed(const struct run_options *options, uint64_t seed)
{
    struct kube_sim_options kube = options->kube;
    bool is_well, is_well_again = true;
    uint64_t hash;

    kube.seed = seed;
    if (options->is_bare) {
        kube.profile_scope = PROFILE_SCOPE_NONE;
    } else if (kube.is_back) {
        kube.profile_scope = PROFILE_SCOPE_SETTINGS;
    } else if (kube.is_rollback) {
        kube.profile_scope = PROFILE_SCOPE_BURSTS;
    } else {
        kube.profile_scope = PROFILE_SCOPE_ALL;
    }
    hash = run_either(&kube, options->log, &is_well);
    if (options->is_twice && run_either(&kube, NULL, &is_well_again) != hash) {
        printf("seed %" PRIu64 ": two runs differ\n", seed);
        is_well = false;
    }
    if (!is_well) {
        printf("replay: %s --seed %" PRIu64 " --servers %" PRIu32 " --nodes %" PRIu32
               "%s%s --verbose\n",
            options->program, seed, kube.servers_count, kube.nodes_count, mode_flag(&kube),
            options->is_bare ? " --bare" : "");
    }
    return is_well;
}

static bool read_options(int argc, char **argv, struct run_options *out_options)
{
    static const struct option options[] = {{"seed", required_argument, NULL, 's'},
        {"count", required_argument, NULL, 'c'}, {"servers", required_argument, NULL, 'S'},
        {"nodes", required_argument, NULL, 'n'}, {"twice", no_argument, NULL, 't'},
        {"back", no_argument, NULL, 'b'}, {"log", required_argument, NULL, 'l'},
        {"rollback", no_argument, NULL, 'r'}, {"verbose", no_argument, NULL, 'v'},
        {"restore", no_argument, NULL, 'R'}, {"bare", no_argument, NULL, 'B'}, {NULL, 0, NULL, 0}};
    int option;

    *out_options = (struct run_options){
        .kube = {.seed = 1, .servers_count = 1, .nodes_count = 3}, .count = 1, .program = argv[0]};
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        uint64_t number = optarg == NULL ? 0 : strtoull(optarg, NULL, 0);

        switch (option) {
        case 's':
            out_options->kube.seed = number;
            break;
        case 'c':
            out_options->count = number;
            break;
        case 'S':
            out_options->kube.servers_count = (uint32_t)number;
            break;
        case 'n':
            out_options->kube.nodes_count = (uint32_t)number;
            break;
        case 't':
            out_options->is_twice = true;
            break;
        case 'b':
            out_options->kube.is_back = true;
            break;
        case 'r':
            out_options->kube.is_rollback = true;
            break;
        case 'R':
            out_options->kube.is_restore = true;
            break;
        case 'B':
            out_options->is_bare = true;
            break;
        case 'l':
            out_options->log = optarg;
            break;
        case 'v':
            out_options->kube.is_verbose = true;
            break;
        default:
            return false;
        }
    }
    return optind == argc && out_options->kube.nodes_count >= 1 &&
           out_options->kube.nodes_count <= KUBE_SIM_NODES_MAX &&
           out_options->kube.servers_count >= 1 &&
           out_options->kube.servers_count <=
               (out_options->kube.is_restore ? 1 : SIM_PLANE_SERVERS);
}

int main(int argc, char **argv)
{
    struct run_options options;
    uint64_t failed = 0;

    if (!read_options(argc, argv, &options)) {
        fputs(usage, stderr);
        return 2;
    }
    for (uint64_t i = 0; i < options.count; i++) {
        failed += !run_seed(&options, options.kube.seed + i);
    }
    if (failed > 0) {
        printf("%" PRIu64 " of %" PRIu64 " seeds failed\n", failed, options.count);
    }
    return failed > 0 ? 1 : 0;
}
