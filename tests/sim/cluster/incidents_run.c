/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how often `reckon incidents` names the right change (incident_sim.h). */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/cluster/incident_sim.h"

enum { SCENARIOS_MAX = 64, RIGHT_PERCENT_MIN = 95, BLAMED_PERCENT_MAX = 1 };

struct options {
    struct kube_sim_options kube;
    uint64_t count;
    bool has_failures;
    bool undoes;
};

struct tally {
    unsigned runs, first_right, first_listed, not_undone;
    unsigned incidents, right, blamed;
};

static const char usage[] =
    "usage: incidents_run [--seed N] [--count N] [--failures] [--undo] [--verbose]\n"
    "\n"
    "Runs a cluster per seed, with one breaking change among 100 unrelated ones. Seeds take the\n"
    "kinds of change in turn. Fails if less than 95% of the runs name the right change. A\n"
    "change that leaves no evidence, or reaches the pods together with a harmless edit, may\n"
    "instead be in the list of changes.\n"
    "\n"
    "  --seed N    the first seed (default 1)\n"
    "  --count N   how many seeds (default 1)\n"
    "  --failures  a failure that no change caused instead; fails if more than 1% of the\n"
    "              incidents blame a change\n"
    "  --undo      also apply each offered rollback, which must end the incident\n"
    "  --verbose   print what happens\n";

static bool read_options(int argc, char **argv, struct options *out_options)
{
    static const struct option known[] = {{"seed", required_argument, NULL, 's'},
        {"count", required_argument, NULL, 'c'}, {"failures", no_argument, NULL, 'f'},
        {"undo", no_argument, NULL, 'u'}, {"verbose", no_argument, NULL, 'v'}, {NULL, 0, NULL, 0}};
    int option;

    *out_options = (struct options){.kube = {.seed = 1,
                                        .servers_count = 1,
                                        .nodes_count = 3,
                                        .profile_scope = PROFILE_SCOPE_SETTINGS},
        .count = 1};
    while ((option = getopt_long(argc, argv, "", known, NULL)) != -1 && option != '?') {
        if (option == 's' || option == 'c') {
            *(option == 's' ? &out_options->kube.seed : &out_options->count) =
                strtoull(optarg, NULL, 0);
        }
        out_options->has_failures |= option == 'f';
        out_options->undoes |= option == 'u';
        out_options->kube.is_verbose |= option == 'v';
    }
    return option == -1 && optind == argc;
}

static void add(struct tally *tally, const struct incident_sim_result *result)
{
    tally->runs++;
    tally->first_right += result->is_first_right;
    tally->first_listed += result->is_first_listed;
    tally->not_undone += !result->is_undone;
    tally->incidents += result->incidents;
    tally->right += result->right;
    tally->blamed += result->blamed;
}

static void print(const char *name, const struct tally *tally)
{
    printf("%-32s %6u %6u %6u %10u %6u %12u\n", name, tally->runs, tally->first_right,
        tally->first_listed, tally->incidents, tally->right, tally->blamed);
}

int main(int argc, char **argv)
{
    struct tally tallies[SCENARIOS_MAX] = {{0}}, total = {0};
    const struct kube_sim_scenario *scenarios;
    struct options options;
    uint64_t count = 1;

    if (!read_options(argc, argv, &options)) {
        (void)fputs(usage, stderr);
        return 2;
    }
    scenarios = options.has_failures ? kube_sim_failures : kube_sim_breaking_changes;
    while (scenarios[count].name != NULL) {
        count++;
    }
    for (uint64_t i = 0; i < options.count; i++, options.kube.seed++) {
        uint64_t place = options.kube.seed % count;
        struct incident_sim_result result =
            incident_sim_run(&options.kube, &scenarios[place], options.undoes);

        add(&tallies[place], &result);
        add(&total, &result);
        (void)fflush(stdout);
    }
    printf("%-32s %6s %6s %6s %10s %6s %12s\n", "", "runs", "right", "listed", "incidents", "right",
        "wrong blame");
    for (uint64_t i = 0; i < count; i++) {
        if (tallies[i].runs > 0) {
            print(scenarios[i].name, &tallies[i]);
        }
    }
    print("total", &total);
    return 100 * (total.first_right + total.first_listed) >= RIGHT_PERCENT_MIN * total.runs &&
                   total.not_undone == 0 &&
                   (!options.has_failures ||
                       100 * total.blamed <= BLAMED_PERCENT_MAX * total.incidents)
               ? 0
               : 1;
}
