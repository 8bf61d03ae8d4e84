#include "apps/lib/main/followed_input.h"

#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace weir::main_program {
namespace {

constexpr auto kFilePollInterval = std::chrono::milliseconds(100);

}  // namespace

FollowedInput::FollowedInput(InputSource source, const internal::UserTopics& topics,
                             const AppOptions& settings, cli::Notices notices)
    : source_(std::move(source)),
      name_(source_.file.path == "-" ? "stdin" : cli::escaped(source_.file.path)),
      notices_(std::move(notices)),
      input_(topics, settings, {}, notices_) {}

Result<std::unique_ptr<FollowedInput>> FollowedInput::open(const std::string& program,
                                                           const internal::UserTopics& topics,
                                                           const AppOptions& settings,
                                                           const cli::CommonOptions& common,
                                                           const FileOptions& files) {
  WEIR_TRY_ASSIGN(std::vector<InputSource> sources, input_sources(files, topics));
  return open(std::move(sources.front()), topics, settings, notices_of(program, topics, common));
}

Result<std::unique_ptr<FollowedInput>> FollowedInput::open(InputSource source,
                                                           const internal::UserTopics& topics,
                                                           const AppOptions& settings,
                                                           cli::Notices notices) {
  std::unique_ptr<FollowedInput> input(
      new FollowedInput(std::move(source), topics, settings, std::move(notices)));
  const FileInput& file = input->file();
  WEIR_TRY(input->input_.check_source(input->source_));
  WEIR_TRY_ASSIGN(auto opened, cli::open_input(file.path, file.format));
  if (file.path == "-" || !opened->can_rewind()) {
    input->pipe_ = std::move(opened);
  }
  return input;
}

void FollowedInput::stop() {
  stop_ = true;
  bell_.ring();
  if (pipe_ != nullptr) {
    pipe_->stop();
  }
}

Status FollowedInput::run(End end, cli::FollowPosition* position,
                          const SortedInput::Visitor& visit) {
  end_ = end;
  position_ = position;
  polled_.reset();
  if (!is_pipe()) {
    file_.emplace(file().path, position != nullptr ? position->mark() : cli::FileMark());
  }
  WEIR_TRY(read_rows(visit));
  while (break_ == Break::kReplaced) {
    WEIR_TRY(begin_new_file());
    WEIR_TRY(read_rows(visit));
  }
  if (end == End::kPresent && !stop_) {
    warn_of_cut_line();
  }
  return position != nullptr ? position->save(position->mark()) : Status();
}

Status FollowedInput::read_rows(const SortedInput::Visitor& visit) {
  break_ = Break::kNone;
  line_ = 0;
  has_cut_line_ = has_read_end_ = false;
  const std::unique_ptr<cli::InputFile> rows = cli::InputFile::of(*this, name_);
  cli::choose_decompression(*rows, file().format);
  if (is_pipe()) {
    rows->keep_compression();  // pipe_ has seen to it
  }
  const auto take = [&](const SortedInput::Record& record) {
    failure_ = visit(record);
    if (failure_.ok() && position_ != nullptr) {
      position_->advance(record.line);
    }
    return failure_;
  };
  const Status read =
      input_.follow(source_, *rows, std::bind_front(&FollowedInput::wants, this), take);
  WEIR_TRY(Status(failure_));
  return break_ == Break::kNone ? read : Status();
}

Result<bool> FollowedInput::wants(std::uint64_t line) {
  if (stop_) {
    return interrupt(Break::kEnd);
  }
  if (std::exchange(line_, line) == line && position_ != nullptr) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("{}: the line has several records, so a restart could not resume "
                             "between them; write one on each line, or use --load",
                             notices_.place(line)));
  }
  if (position_ == nullptr || !position_->is_handled(line)) {
    return true;
  }
  position_->advance(line);
  return false;
}

// The position must not keep the old file's mark with the new file's lines.
Status FollowedInput::begin_new_file() {
  warn_of_cut_line();
  for (const std::string& skipped : file_->skipped()) {
    notices_.warn(fmt::format("{} was not read; if it is a rotated file, write it with --load",
                              cli::escaped(skipped)));
  }
  notices_.warn(fmt::format(
      "{} was rotated, truncated or rewritten; the new file is read from its start", name_));
  if (position_ != nullptr) {
    position_->reset();
  }
  return save(file_->mark());
}

void FollowedInput::warn_of_cut_line() const {
  if (has_cut_line_ && cli::without_compression_extension(name_) == name_) {
    notices_.warn(
        fmt::format("the last line of {} was not read, because it has no line end", name_));
  }
}

// An error makes the reader drop an incomplete line, which it would take for a row at an end.
Error FollowedInput::interrupt(Break cause) {
  break_ = cause;
  return {Errc::kClosed, "interrupted"};
}

Status FollowedInput::save(const cli::FileMark& mark) {
  failure_ = position_ != nullptr ? position_->save(mark) : Status();
  return failure_;
}

Result<std::string_view> FollowedInput::read() {
  if (!is_pipe()) {
    return read_file();
  }
  WEIR_TRY_ASSIGN(const std::string_view chunk, pipe_->read());
  return chunk.empty() && stop_ ? Result<std::string_view>(interrupt(Break::kEnd)) : chunk;
}

bool FollowedInput::is_idle() {
  if (is_pipe()) {
    return pipe_->is_idle_for(0);
  }
  if (!polled_.has_value()) {
    polled_ = file_->poll();
  }
  return !polled_->ok() || **polled_ != cli::FollowedFile::Event::kData;
}

Result<std::string_view> FollowedInput::read_file() {
  using Event = cli::FollowedFile::Event;
  // A file that never stops growing ends here. Until the first row, the reader may be holding some.
  if (end_ != End::kNever && has_read_end_ && line_ > 0) {
    return interrupt(Break::kEnd);
  }
  for (bool has_waited = false; !stop_; has_waited = true) {
    std::optional<Result<Event>> polled = std::exchange(polled_, std::nullopt);
    Result<Event> event = polled.has_value() ? *std::move(polled) : file_->poll();
    if (!event.ok()) {
      return std::move(event).error().with_context(name_);
    }
    if (*event == Event::kReplaced) {
      return interrupt(Break::kReplaced);
    }
    // Lines may only be sent from the part that a saved mark covers.
    WEIR_TRY(*event == Event::kData || !has_waited ? save(file_->mark()) : Status());
    has_read_end_ = file_->is_at_end();
    if (*event == Event::kData) {
      has_cut_line_ = !file_->bytes().ends_with('\n');
      return file_->bytes();
    }
    if (has_read_end_ && end_ != End::kNever) {
      break;
    }
    bell_.wait(has_waited || has_read_end_ ? Duration(kFilePollInterval) : Duration::zero());
  }
  return interrupt(Break::kEnd);
}

}  // namespace weir::main_program
