/** The start of the key under which the relay of a topic is registered. No user would choose a control character. */
export const topicPrefix = "\u0001topic/"
