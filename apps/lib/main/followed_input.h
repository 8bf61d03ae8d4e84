#pragma once

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/follow_position.h"
#include "apps/lib/main/file_options.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>

namespace weir::main_program {

// The file or pipe of --follow, as records in the order of its lines.
//
// Threading: stop() from any thread, and the others from one at a time.
class FollowedInput final : private cli::InputFile::Feed {
 public:
  // Where a file ends. A pipe ends when it is closed.
  enum class End {
    kNever,
    kBacklog,  // where it ends now; it will be read again
    kPresent,  // the same, for the last time
  };

  // Errors: kInvalidArgument (a topic or an option), kNotFound.
  static Result<std::unique_ptr<FollowedInput>> open(const std::string& program,
                                                     const internal::UserTopics& topics,
                                                     const AppOptions& settings,
                                                     const cli::CommonOptions& common,
                                                     const FileOptions& files);
  // The same for a source that is not one of run_main()'s options.
  static Result<std::unique_ptr<FollowedInput>> open(InputSource source,
                                                     const internal::UserTopics& topics,
                                                     const AppOptions& settings,
                                                     cli::Notices notices);

  const FileInput& file() const { return source_.file; }
  bool is_pipe() const { return pipe_ != nullptr; }
  cli::Notices& notices() { return notices_; }
  std::uint64_t skipped() const { return input_.skipped(); }

  // Visits the records until the end or stop(), across rotations. With a position, which a pipe
  // cannot have, it omits the lines that are in the topic already, and saves the position.
  // Errors: as SortedInput::follow(), and the position's.
  Status run(End end, cli::FollowPosition* position, const SortedInput::Visitor& visit);
  void stop();

 private:
  // Why the reader of the rows was interrupted.
  enum class Break { kNone, kEnd, kReplaced };

  FollowedInput(InputSource source, const internal::UserTopics& topics, const AppOptions& settings,
                cli::Notices notices);
  Status read_rows(const SortedInput::Visitor& visit);
  Result<bool> wants(std::uint64_t line);
  Status begin_new_file();
  void warn_of_cut_line() const;

  Result<std::string_view> read() override;
  bool is_idle() override;
  Result<std::string_view> read_file();
  Error interrupt(Break cause);
  Status save(const cli::FileMark& mark);

  const InputSource source_;
  const std::string name_;
  cli::Notices notices_;
  SortedInput input_;
  std::unique_ptr<cli::InputFile> pipe_;
  std::atomic<bool> stop_{false};
  cli::Bell bell_;
  // Of one run().
  End end_ = End::kNever;
  cli::FollowPosition* position_ = nullptr;
  std::optional<cli::FollowedFile> file_;
  std::optional<Result<cli::FollowedFile::Event>> polled_;  // by is_idle()
  // Of one file.
  Break break_ = Break::kNone;
  Status failure_;  // the reader would report it as invalid input
  std::uint64_t line_ = 0;
  bool has_cut_line_ = false;
  bool has_read_end_ = false;
};

}  // namespace weir::main_program
