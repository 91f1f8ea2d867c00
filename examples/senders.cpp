// The workers of a web service: they send emails and call webhooks, with curl. web.py submits them.
//   troupe dev ./senders    # three nodes; [smtp://HOST:PORT]
//   troupe work submit senders Email '{"to": "ada@example.org"}' --id cart-7 --delay 1h
#include <troupe/program.hpp>
#include <troupe/troupe.hpp>

struct Email {
  static constexpr bool idempotent = true;  // a mail that comes twice is better than none
  std::string to;
  std::string subject;
  TROUPE_MESSAGE(Email, to, subject)
};
struct Webhook {
  using Reply = int;  // the status of the answer
  static constexpr bool idempotent = true;
  std::string url;
  std::string body;
  TROUPE_MESSAGE(Webhook, url, body)
};

class Sender : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Email, Webhook>;

  explicit Sender(std::string mail_server) : mail_server_(std::move(mail_server)) {}

  void on(const Email& m, const troupe::JobContext& job) const {
    if ((m.to + m.subject).find_first_of("\r\n") != std::string::npos) {
      throw troupe::Refusal{"an address or a subject has no line end"};
    }
    curl({"--url", mail_server_, "--mail-from", "shop@example.org", "--mail-rcpt", m.to, "-T", "-"},
         "To: " + m.to + "\r\nSubject: " + m.subject + "\r\n\r\nHello.\r\n", job);
  }

  static int on(const Webhook& m, const troupe::JobContext& job) {
    // The job's id is the same in each attempt, so the receiver can drop a repeat.
    const int status = std::stoi(
        curl({"--url", m.url, "--proto", "=http,https", "-H", "Idempotency-Key: " + job.id(),
              "--data-binary", "@-", "-o", "/dev/null", "-w", "%{http_code}"},
             m.body, job));
    if (status == 410) {
      throw troupe::Refusal{"the webhook is gone"};  // no further attempt follows
    }
    if (status >= 400) {
      throw std::runtime_error{"status " + std::to_string(status)};
    }
    return status;
  }

 private:
  /// Returns what it has printed.
  static std::string curl(std::vector<std::string> words, const std::string& input,
                          const troupe::JobContext& job) {
    words.insert(words.begin(), {"curl", "-sS", "--globoff", "--max-time", "10"});
    const auto ended = troupe::run_program(words, job, {.input = input});
    if (!ended.ok()) {
      throw std::runtime_error{ended.summary};
    }
    return ended.standard_output;
  }

  std::string mail_server_;
};

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  const std::string mail_server =
      config.arguments.empty() ? "smtp://127.0.0.1:2525" : config.arguments.front();
  troupe::Node node{config};
  node.host<Sender>("senders", {.own_thread = true, .workers = 4}, mail_server);
  return node.run();
}
