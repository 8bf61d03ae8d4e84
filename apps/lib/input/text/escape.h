#pragma once

#include <string>
#include <string_view>

namespace weir::cli {

// User text made safe for one line of a table or message. Tab, line feed and carriage return become
// \t, \n and \r. Other control characters (C0, DEL, C1, line separators, bidirectional overrides)
// and invalid UTF-8 become \xNN per byte. Backslashes are kept, so escaping twice changes nothing.
std::string escaped(std::string_view text);
void append_escaped(std::string_view text, std::string& out);

// The same for a whole message: line feeds and tabs are kept.
std::string escaped_lines(std::string_view text);

}  // namespace weir::cli
