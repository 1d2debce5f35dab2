import * as Logger from "effect/Logger"
import * as References from "effect/References"

/** What the network logs, as "LEVEL peer reason: message". */
export const logged = (lines: Array<string>) =>
  Logger.layer([Logger.make(({ fiber, logLevel, message }) => {
    const said = Array.isArray(message) ? message.join(" ") : String(message)
    const { peer = "?", reason = "?" } = fiber.getRef(References.CurrentLogAnnotations)
    lines.push(`${logLevel.toUpperCase()} ${peer} ${reason}: ${said}`)
  })])
