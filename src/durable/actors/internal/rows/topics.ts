/** The names by which an owner recognizes the troubles of an actor that an earlier owner has stored. */
export const topics = {
  mailbox: "mailbox",
  start: "start",
  wake: "wake",
  /** The crashes of a class of messages. */
  crash: (tag = ""): string => `crash ${tag}`,
  /** One send, reminder or result, by the name of its identity. */
  message: (identity: string): string => `message ${identity}`,
  /** One job, by the key of its row. */
  job: (key: string): string => `job ${key}`
}
