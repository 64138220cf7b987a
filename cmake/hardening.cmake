# SPDX-License-Identifier: Apache-2.0
# Mitigations for release builds. tests/release/hardening_test.py checks the binary.
include(CheckCCompilerFlag)

add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-clash-protection)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-fcf-protection=full)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    add_compile_options(-mbranch-protection=standard)
endif()
# Clang has this option from version 16.
check_c_compiler_flag(-ftrivial-auto-var-init=zero HAS_ZEROED_LOCALS)
if(HAS_ZEROED_LOCALS)
    add_compile_options(-ftrivial-auto-var-init=zero)
endif()
add_link_options(LINKER:-z,relro,-z,now)
