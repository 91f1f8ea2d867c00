#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "cli/commands/work_commands.hpp"

// `troupe work logs ID`.

namespace troupe::cli {

namespace {

// It asks less often while nothing comes.
constexpr base::Duration output_pause_min = std::chrono::milliseconds{100};
constexpr base::Duration output_pause_max = std::chrono::seconds{1};

/// Writes the job's text as the result, and all that is about the text as notes.
class JobOutputPrinter {
 public:
  explicit JobOutputPrinter(Output& output) : output_(output) {}

  void print(const control::JobOutput& read) {
    const bool is_first = !std::exchange(has_printed_, true);
    if (!output_.options().is_structured()) {
      for (const control::OutputPart& part : read.parts) {
        print_part(part);
      }
    } else if (is_first || read.is_over || !read.parts.empty()) {
      output_.reply(to_value(read));
    }
    output_.flush();
    note_once(read.note);
  }
  void note_once(const std::string& text) {
    if (std::exchange(last_note_, text) != text) {
      output_.note(text);
    }
  }
  void end_line() {
    output_.text(std::exchange(is_in_line_, false) ? "\n" : "");
    output_.flush();
  }

 private:
  void print_part(const control::OutputPart& part) {
    const std::string attempt =
        fmt::format("attempt {}{}{}", part.attempt, part.node.empty() ? "" : " on ", part.node);
    if (!part.gap.empty()) {
      end_line();
      output_.for_notes().line(name_text(attempt + ": " + part.gap));  // also with -q
    } else if (part.is_first) {
      end_line();
      output_.note(attempt + ":");
    }
    output_.text(part.text);
    is_in_line_ = part.text.empty() ? is_in_line_ : !part.text.ends_with('\n');
  }

  Output& output_;
  std::string last_note_;
  bool is_in_line_ = false;
  bool has_printed_ = false;
};

}  // namespace

Done print_job_output(const WorkCommand& command, Context& context) {
  const Asking asking = work_asking(context);
  control::ReadOutput request{.id = command.filter.ids.front()};
  auto read = ask_control(asking, request);
  if (!read.ok()) {
    return with_advice(read.error(), ExitCode::unknown,
                       "'troupe work ls --running' shows the jobs that run");
  }
  JobOutputPrinter printer{context.output};
  for (base::Duration pause = output_pause_min; context.output.is_open();
       read = ask_control(asking, request)) {
    pause = std::min(2 * pause, output_pause_max);
    if (!read.ok()) {
      if (!is_passing(read.error())) {
        return read.error();
      }
      printer.note_once("the cluster does not answer; trying again");
    } else if (!read->unanswered.empty() && command.follows) {
      printer.note_once(
          fmt::format("no answer from {}; trying again", fmt::join(read->unanswered, ", ")));
    } else {
      printer.print(*read);
      if (read->is_over || !command.follows) {
        printer.end_line();
        printer.note_once(read->is_over ? "the job is over: " + read->state : "");
        return report_gaps(read->unanswered, {}, context.output);
      }
      request.after = read->next;
      pause = read->parts.empty() ? pause : output_pause_min;
    }
    context.cluster.pause(pause);
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
