# weir_import_library(NAME HEADER): the target weir_NAME::NAME, for a library without a usable CMake or pkg-config file.
function(weir_import_library name header)
  string(TOUPPER "WEIR_${name}" prefix)
  find_library(${prefix}_LIBRARY ${name} REQUIRED)
  find_path(${prefix}_INCLUDE_DIR ${header} REQUIRED)
  add_library(weir_${name}::${name} UNKNOWN IMPORTED)
  set_target_properties(weir_${name}::${name} PROPERTIES IMPORTED_LOCATION "${${prefix}_LIBRARY}"
                        INTERFACE_INCLUDE_DIRECTORIES "${${prefix}_INCLUDE_DIR}")
endfunction()
