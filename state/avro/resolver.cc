#include "state/avro/binary.h"
#include "state/avro/plan.h"

#include <fmt/format.h>

namespace weir::avro {
namespace detail {
namespace {

// Follows the steps of a plan over one value.
class Converter {
 public:
  Converter(Input& in, std::string& out, std::size_t bytes_max)
      : in_(in), out_(out), start_(out.size()), bytes_max_(bytes_max) {}

  bool convert(const Step& step) {
    std::size_t index = 0;
    switch (step.kind) {
      case Step::Kind::kScalar:
        return convert_scalar(step);
      case Step::Kind::kEnum:
        return convert_enum(step);
      case Step::Kind::kRecord:
        return in_.enter() && in_.charge(step.targets.size() + step.defaulted.size()) &&
               (step.keeps_order ? convert_in_order(step) : convert_reordered(step)) &&
               in_.leave() && fits();
      case Step::Kind::kContainer:
        return step.reader->type == Type::kArray ? convert_array(*step.children[0])
                                                 : convert_map(*step.children[0]);
      case Step::Kind::kWriterUnion:
        return in_.read_index(step.children.size(), index) && convert(*step.children[index]);
      case Step::Kind::kReaderBranch:
        put_count(step.targets[0], out_);
        return convert(*step.children[0]);
      case Step::Kind::kFail:
        break;
    }
    has_mismatch_ = true;
    return in_.fail(step.problem);
  }

  bool has_mismatch() const { return has_mismatch_; }

  bool fits() {
    return out_.size() - start_ <= bytes_max_ ||
           in_.fail(fmt::format("the resolved value has more than {} bytes", bytes_max_));
  }

 private:
  bool convert_scalar(const Step& step) {
    switch (step.writer->type) {
      case Type::kNull:
        return true;
      case Type::kBoolean: {
        bool flag = false;
        const bool is_read = in_.read_boolean(flag);
        out_.push_back(flag ? '\1' : '\0');
        return is_read;
      }
      case Type::kInt:
      case Type::kLong:
        return convert_integer(step);
      case Type::kFloat:
        return step.reader->type == Type::kFloat ? copy(sizeof(float)) : widen_float();
      case Type::kDouble:
        return copy(sizeof(double));
      default:
        return step.reader->type == Type::kFixed ? copy(step.reader->size) : convert_bytes(step);
    }
  }

  bool copy(std::size_t size) {
    ByteView bytes;
    const bool is_read = in_.read_fixed(size, bytes);
    out_ += bytes;
    return is_read;
  }

  bool widen_float() {
    float number = 0;
    const bool is_read = in_.read_real(number);
    put_real(static_cast<double>(number), out_);
    return is_read;
  }

  bool convert_integer(const Step& step) {
    std::int64_t number = 0;
    if (!in_.read_integer(step.writer->type, number)) {
      return false;
    }
    if (step.reader->type == Type::kFloat) {
      put_real(static_cast<float>(number), out_);
    } else if (step.reader->type == Type::kDouble) {
      put_real(static_cast<double>(number), out_);
    } else if (std::int64_t scaled = 0; !__builtin_mul_overflow(number, step.factor, &scaled)) {
      put_long(scaled, out_);
    } else {
      return in_.fail(fmt::format("the {} {} is out of range for {}; use the writer's unit",
                                  describe(*step.writer), number, describe(*step.reader)));
    }
    return true;
  }

  bool convert_bytes(const Step& step) {
    ByteView bytes;
    if (step.writer->type == Type::kFixed    ? !in_.read_fixed(step.writer->size, bytes)
        : step.reader->type == Type::kString ? !in_.read_string(bytes)
                                             : !in_.read_bytes(bytes)) {
      return false;
    }
    put_bytes(step.reader->logical == Logical::kDecimal ? shortest_decimal(bytes) : bytes, out_);
    return true;
  }

  bool convert_enum(const Step& step) {
    std::size_t index = 0;
    if (!in_.read_index(step.targets.size(), index)) {
      return false;
    }
    if (step.targets[index] == Step::kDropped) {
      has_mismatch_ = true;
      return in_.fail(unknown_symbol(*step.reader, step.writer->symbols[index]));
    }
    put_count(step.targets[index], out_);
    return true;
  }

  bool convert_field(const Step& step, std::size_t index) {
    const Field& field = step.writer->fields[index];
    const Step* child = step.children[index];
    return (child != nullptr ? convert(*child) : in_.skip(*field.type)) || in_.within(field.name);
  }

  bool convert_in_order(const Step& step) {
    auto defaulted = step.defaulted.begin();
    const auto put_defaults_before = [&](std::size_t target) {
      for (; defaulted != step.defaulted.end() && *defaulted < target; ++defaulted) {
        out_ += *step.reader->fields[*defaulted].default_bytes;
      }
    };
    for (std::size_t i = 0; i < step.targets.size(); ++i) {
      if (step.targets[i] != Step::kDropped) {
        put_defaults_before(step.targets[i]);
      }
      // Checked at each field, because a recursive record repeats its defaults at every level.
      if (!fits() || !convert_field(step, i)) {
        return false;
      }
    }
    put_defaults_before(SIZE_MAX);
    return true;
  }

  bool convert_reordered(const Step& step) {
    Parts fields(out_);
    for (std::size_t i = 0; i < step.targets.size(); ++i) {
      const std::size_t begin = out_.size();
      if (!convert_field(step, i)) {
        return false;
      }
      if (step.targets[i] != Step::kDropped) {
        fields.set(step.targets[i], begin);
      }
    }
    for (const std::size_t target : step.defaulted) {
      const std::size_t begin = out_.size();
      out_ += *step.reader->fields[target].default_bytes;
      fields.set(target, begin);
    }
    fields.arrange();
    return true;
  }

  bool convert_array(const Step& item) {
    const std::size_t start = out_.size();
    std::size_t count = 0;
    const auto convert_item = [&] {
      ++count;
      return convert(item) && fits();
    };
    if (!in_.read_blocks(convert_item)) {
      return false;
    }
    finish_block(start, count, out_);
    return true;
  }

  bool convert_map(const Step& value) {
    Parts entries(out_);
    const auto convert_entry = [&] {
      const std::size_t begin = out_.size();
      ByteView key;
      if (!in_.read_string(key)) {
        return false;
      }
      put_bytes(key, out_);
      if (!convert(value)) {
        return in_.within(key);
      }
      entries.add(begin);
      return fits();
    };
    if (!in_.read_blocks(convert_entry)) {
      return false;
    }
    entries.finish_map();
    return true;
  }

  Input& in_;
  std::string& out_;
  std::size_t start_;
  std::size_t bytes_max_;
  bool has_mismatch_ = false;
};

}  // namespace

bool is_schema_mismatch(const Resolver& resolver, ByteView bytes) {
  if (!validate(resolver.writer().root(), bytes).ok()) {
    return false;
  }
  const StepGraph plan(resolver.reader().root(), resolver.writer().root(), Rules::kConverting);
  Input in(bytes, resolver.limits());
  std::string out;
  Converter converter(in, out, resolver.limits().bytes_max);
  return !converter.convert(plan.root()) && converter.has_mismatch();
}

}  // namespace detail

struct Resolver::Plan : detail::StepGraph {
  using StepGraph::StepGraph;
};

std::vector<std::string> incompatibilities(const Schema& reader, const Schema& writer,
                                           Rules rules) {
  return detail::StepGraph(reader.root(), writer.root(), rules).problems;
}

Resolver::Resolver(Schema reader, Schema writer, Limits limits)
    : reader_(std::move(reader)),
      writer_(std::move(writer)),
      limits_(limits),
      plan_(std::make_shared<const Plan>(reader_.root(), writer_.root(), Rules::kConverting)) {}

Resolver::Resolver(const Schema& schema, Limits limits) : Resolver(schema, schema, limits) {}

Result<Resolver> Resolver::create(const Schema& reader, const Schema& writer, Limits limits) {
  Resolver resolver(reader, writer, limits);
  if (!resolver.plan_->always_fails()) {
    return resolver;
  }
  std::string message = "the Avro schemas do not match";
  for (const std::string& problem : resolver.plan_->problems) {
    message.append(&problem == resolver.plan_->problems.data() ? ": " : ". Also, ").append(problem);
  }
  return Error(Errc::kInvalidArgument, std::move(message));
}

Status Resolver::convert(ByteView bytes, std::string& out) const {
  WEIR_TRY(detail::check_size(writer_.root(), bytes, limits_));
  const std::size_t start = out.size();
  detail::Input in(bytes, limits_);
  detail::Converter converter(in, out, limits_.bytes_max);
  if (converter.convert(plan_->root()) && converter.fits() && in.finish()) {
    return {};
  }
  out.resize(start);
  return detail::unreadable(writer_.root(), in.failure());
}

}  // namespace weir::avro
