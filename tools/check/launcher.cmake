# SPDX-License-Identifier: Apache-2.0
# ctest reads this before the tests. Under ./check, it runs each test through measure.c, and gives
# the release binary to those that binaries.py has listed. Plain ctest runs the tests unchanged.
if(NOT DEFINED ENV{RECKON_CHECK_DIR})
    return()
endif()
set(check_dir "$ENV{RECKON_CHECK_DIR}")
file(STRINGS "${check_dir}/release_tests.txt" release_tests)

function(add_test name)
    list(FIND release_tests "${name}" position)
    set(command "")
    math(EXPR last "${ARGC} - 1")
    foreach(index RANGE 1 ${last})
        set(word "${ARGV${index}}")
        if(position GREATER -1)
            string(REGEX REPLACE "/dev/reckon$" "/release/reckon" word "${word}")
        endif()
        # A list would lose empty arguments, and split others at semicolons.
        string(APPEND command " [==[${word}]==]")
    endforeach()
    cmake_language(EVAL CODE "_add_test(\"\${name}\"
        \"\${check_dir}/measure\" \"\${check_dir}/times.tsv\" \"\${name}\" ${command})")
endfunction()
