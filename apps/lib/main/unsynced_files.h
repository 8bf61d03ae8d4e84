#pragma once

#include <weir/runtime/file_system.h>

namespace weir::main_program {

// posix_file_system() for a directory that is discarded: a sync does nothing.
FileSystem& unsynced_files();

}  // namespace weir::main_program
