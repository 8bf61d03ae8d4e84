# Programs and libraries are installed without their symbol tables and debug sections, which are most of their size. The
# install component `debug` adds them to an existing installation.

# weir_installed_path(VARIABLE PATH): where a destination is, as text for install(CODE).
function(weir_installed_path variable path)
  if(NOT IS_ABSOLUTE "${path}")
    set(path "\${CMAKE_INSTALL_PREFIX}/${path}")
  endif()
  set(${variable} "\$ENV{DESTDIR}${path}" PARENT_SCOPE)
endfunction()

# weir_strip_installed(PATH COMPONENT [EXCLUDE_FROM_ALL]): call it after the rule that installs PATH.
function(weir_strip_installed path component)
  weir_installed_path(file "${path}")
  install(CODE "execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-unneeded \"${file}\" COMMAND_ERROR_IS_FATAL ANY)"
          COMPONENT ${component} ${ARGN})
endfunction()

# weir_install_debug_information(TARGET DIRECTORY): the component `debug` writes DIRECTORY/.debug/NAME.debug, and adds
# the link that leads gdb there to the installed file. That file is replaced, not modified, because it may be running.
function(weir_install_debug_information target directory)
  weir_installed_path(file "${directory}/$<TARGET_FILE_NAME:${target}>")
  weir_installed_path(debug "${directory}/.debug/$<TARGET_FILE_NAME:${target}>")
  install(DIRECTORY DESTINATION ${directory}/.debug COMPONENT debug EXCLUDE_FROM_ALL)
  install(CODE "
    if(EXISTS \"${file}\")
      message(STATUS \"Installing: ${debug}.debug\")
      execute_process(COMMAND \"${CMAKE_OBJCOPY}\" --only-keep-debug \"$<TARGET_FILE:${target}>\" \"${debug}.debug\"
                      COMMAND_ERROR_IS_FATAL ANY)
      execute_process(COMMAND \"${CMAKE_OBJCOPY}\" --remove-section=.gnu_debuglink
                      \"--add-gnu-debuglink=${debug}.debug\" \"${file}\" \"${debug}\" COMMAND_ERROR_IS_FATAL ANY)
      file(RENAME \"${debug}\" \"${file}\")
    endif()" COMPONENT debug EXCLUDE_FROM_ALL)
endfunction()

# weir_install_program(TARGET COMPONENT [EXCLUDE_FROM_ALL])
function(weir_install_program target component)
  set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN/${weir_libraries_from_programs}")
  install(TARGETS ${target} COMPONENT ${component} ${ARGN})
  weir_strip_installed("${CMAKE_INSTALL_BINDIR}/$<TARGET_FILE_NAME:${target}>" ${component} ${ARGN})
  weir_install_debug_information(${target} ${CMAKE_INSTALL_BINDIR})
endfunction()

# weir_install_library(TARGET): the library is in the component `libraries`, and its headers are in `development`.
function(weir_install_library target)
  install(TARGETS ${target} EXPORT weirTargets LIBRARY DESTINATION ${weir_library_dir} COMPONENT libraries
          FILE_SET HEADERS)
  if(weir_library_type STREQUAL SHARED)
    set_property(GLOBAL APPEND PROPERTY WEIR_INSTALLED_LIBRARIES ${target})
    weir_strip_installed("${weir_library_dir}/$<TARGET_FILE_NAME:${target}>" libraries)
    weir_install_debug_information(${target} ${weir_library_dir})
  endif()
endfunction()
