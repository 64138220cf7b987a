# SPDX-License-Identifier: Apache-2.0
# Settings that shorten a first build.

set(common_headers inttypes.h stdio.h stdlib.h string.h base/auto.h base/text.h schema/builtin.h
    schema/field/field.h)

function(reckon_precompile target)
    list(TRANSFORM common_headers REPLACE ".+" "<\\0>" OUTPUT_VARIABLE headers)
    target_precompile_headers(${target} PRIVATE ${headers})
endfunction()

function(reckon_unoptimized target)
    target_compile_options(${target} PRIVATE -O0 -g0 "SHELL:-U _FORTIFY_SOURCE")
endfunction()

# Let ccache share the objects of a target with TESTS_DIR or RECKON between clones.
function(reckon_drop_unused_paths target)
    if(CMAKE_C_COMPILER_LAUNCHER)
        set_property(TARGET ${target} PROPERTY C_COMPILER_LAUNCHER
            ${PROJECT_SOURCE_DIR}/cmake/drop_unused_paths ${CMAKE_C_COMPILER_LAUNCHER})
    endif()
endfunction()

# These modules take most of a server's CPU time, so a quick build optimizes them as well.
if(RECKON_QUICK)
    target_compile_options(base PRIVATE -O1)
    target_compile_options(state PRIVATE -O1)
    # These mostly wait for the network or the kernel.
    foreach(module agent takeover ui cli)
        reckon_unoptimized(${module})
    endforeach()
endif()

# Without much optimization, parsing these headers is a third of the compiler's time. Clang does
# not get them, and so finds a missing #include.
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU" OR RECKON_PROFILE)
    return()
endif()
foreach(module schema writer controllers history api agent server takeover ui cli)
    if(RECKON_QUICK OR NOT CMAKE_C_COMPILER_LAUNCHER)
        reckon_precompile(${module})
    elseif(RECKON_SANITIZE STREQUAL "thread")
        # ccache cannot share precompiled headers between clones. One of its builds includes the
        # plain headers instead, and so finds a name that collides with theirs.
        list(TRANSFORM common_headers PREPEND --include= OUTPUT_VARIABLE options)
        target_compile_options(${module} PRIVATE ${options})
    endif()
endforeach()
