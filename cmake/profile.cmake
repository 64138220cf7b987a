# SPDX-License-Identifier: Apache-2.0
# Profile-guided and link-time optimization with GCC. tools/release/optimize runs both steps.
set(RECKON_PROFILE "" CACHE STRING
    "The step of profile-guided optimization: generate, use or empty")
if(NOT RECKON_PROFILE)
    return()
endif()
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
    message(FATAL_ERROR "RECKON_PROFILE needs GCC")
elseif(RECKON_PROFILE STREQUAL "generate")
    set(profile_flags -fprofile-generate -fprofile-update=atomic)
    target_link_options(base INTERFACE -fprofile-generate)
elseif(RECKON_PROFILE STREQUAL "use")
    # Code that the training did not reach is optimized as usual, and not for size.
    set(profile_flags -fprofile-use -fprofile-correction -fprofile-partial-training
        -Wno-missing-profile -flto)
    # Inlining a callback into a list walk makes GCC suspect that the list's head is freed.
    target_link_options(base INTERFACE -flto=auto -Wno-free-nonheap-object)
else()
    message(FATAL_ERROR "RECKON_PROFILE is \"${RECKON_PROFILE}\", not generate or use")
endif()
# The modules of the server's request path.
foreach(module base schema security log state writer controllers api server)
    target_compile_options(${module} PRIVATE ${profile_flags})
endforeach()
# The static binary replaces library_load() with the linker's --wrap, which needs a real symbol.
set_source_files_properties(src/base/library.c PROPERTIES COMPILE_OPTIONS -fno-lto)
