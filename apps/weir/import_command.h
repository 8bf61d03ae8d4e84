#pragma once

namespace weir::cli {

class CommandLine;

void define_import_command(CommandLine& line);

}  // namespace weir::cli
