/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fixed piece of work, whose CPU time shows how fast this machine is at the moment. Like the
 * tests, it mixes arithmetic, unpredictable branches and cache misses. Changing it invalidates the
 * reference time in tests/tiers.txt.
 */
#include <stdint.h>
#include <stdio.h>

enum { SLOTS = 1 << 18, STEPS = 10000000 };

int main(void)
{
    static uint64_t slots[SLOTS];
    uint64_t state = 1;

    for (int step = 0; step < STEPS; step++) {
        uint64_t *slot = &slots[(state >> 32) % SLOTS];

        state = state * 6364136223846793005u + 1442695040888963407u;
        if (*slot >> 63) {
            state ^= *slot >> 7;
        } else {
            slots[step % SLOTS] += state;
        }
        *slot ^= state;
    }
    return printf("%llx\n", (unsigned long long)state) < 0;
}
