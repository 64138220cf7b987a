# SPDX-License-Identifier: Apache-2.0
# Runs during `cmake --install`, because --prefix may differ from the prefix of the configuration.
# The caller sets source_dir, binary_dir, bindir and sysconfdir.
set(prefix ${CMAKE_INSTALL_PREFIX})
cmake_path(ABSOLUTE_PATH prefix NORMALIZE)
cmake_path(ABSOLUTE_PATH bindir BASE_DIRECTORY ${prefix} OUTPUT_VARIABLE CMAKE_INSTALL_FULL_BINDIR)
set(base ${prefix})
if(prefix MATCHES "^/usr/?$")
    set(base /)
endif()
cmake_path(ABSOLUTE_PATH sysconfdir BASE_DIRECTORY ${base}
    OUTPUT_VARIABLE CMAKE_INSTALL_FULL_SYSCONFDIR)

foreach(unit reckon-server reckon-agent)
    configure_file(${source_dir}/${unit}.service.in ${binary_dir}/${unit}.service @ONLY)
    file(INSTALL ${binary_dir}/${unit}.service DESTINATION ${prefix}/lib/systemd/system)
endforeach()

# A package creates its configuration files when it is installed. Existing ones are kept.
foreach(name server.yaml agent.yaml)
    if("$ENV{DESTDIR}" STREQUAL "" AND NOT EXISTS ${CMAKE_INSTALL_FULL_SYSCONFDIR}/reckon/${name})
        file(INSTALL ${source_dir}/${name} DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/reckon)
    endif()
endforeach()
