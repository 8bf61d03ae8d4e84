#pragma once

namespace CLI {
class App;
}

namespace weir::cli {

// Makes every option of the program and its commands that holds an unsigned number refuse a
// negative one, which the parser would take for a very large one.
void refuse_negatives(CLI::App& app);

}  // namespace weir::cli
