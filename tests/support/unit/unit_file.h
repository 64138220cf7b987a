/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets several unit test files share one program. The build includes this header first in each of
 * them, with UNIT_FILE defined as the name that selects the file on the command line. UNIT_FILE is
 * not defined for a file that has a program of its own.
 */
#ifndef SUPPORT_UNIT_UNIT_FILE_H
#define SUPPORT_UNIT_UNIT_FILE_H

/* `run` is the file's main(), or NULL if it has none. */
void unit_register_file(const char *name, int (*run)(void));

#ifdef UNIT_FILE
/* Give the file's main() a unique symbol. */
int main(void) __asm__("unit_main_of_" UNIT_FILE) __attribute__((weak));

__attribute__((constructor)) static void register_unit_file(void)
{
    unit_register_file(UNIT_FILE, main);
}
#else
#define UNIT_FILE ""
#endif

#endif
