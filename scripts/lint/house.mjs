// Lint rules of this project, which .oxlintrc.json loads. Their names begin with `house/`.

/** `xs.push(...ys)` puts every element on the stack, and throws a RangeError for about 100,000 elements or more. */
const noSpreadPush = {
  create: (context) => ({
    CallExpression(node) {
      const { arguments: args, callee } = node
      const isPush = callee.type === "MemberExpression" && ["push", "unshift"].includes(callee.property.name)
      if (isPush && args.some((arg) => arg.type === "SpreadElement")) {
        context.report({
          node,
          message:
            "Append in a loop or with concat: a spread fails for many elements, because it puts all of them on the stack."
        })
      }
    }
  })
}

/**
 * Effect 3 allocates an AbortController and an interrupt handler unless the callback of `async` has exactly one
 * parameter.
 */
const asyncTakesResume = {
  create: (context) => ({
    CallExpression(node) {
      const { arguments: [callback], callee } = node
      const isAsync = callee.type === "MemberExpression" && callee.object.name === "Effect" &&
        ["async", "asyncEffect"].includes(callee.property.name)
      if (isAsync && callback?.type === "ArrowFunctionExpression" && callback.params.length === 0) {
        context.report({
          node,
          message: "Write Effect.async((resume) => ...): another number of parameters costs 3.8 KB for each fiber."
        })
      }
    }
  })
}

/** `new Date()` reads the system clock, like `Date.now()`. */
const noWallClock = {
  create: (context) => ({
    NewExpression(node) {
      if (node.callee.name === "Date" && node.arguments.length === 0) {
        context.report({ node, message: "Read the time from Effect's Clock, or take it as a value." })
      }
    }
  })
}

/** The members of Effect's values that only one version has, and the module of `src/edition` that reads them. */
const editionMembers = Object.entries({
  Clocks: /^(unsafeCurrentTime\w+|(current|monotonic)Time\w+Unsafe)$/,
  Fibers:
    /^(unsafePoll|pollUnsafe|(unsafeI|i)nterruptAsFork|interruptUnsafe|getFiberRef|inheritAll|currentSpan|currentContext)$/,
  Metrics: /^(unsafe(Update|Modify)|(update|modify)Unsafe)$/
})

const nameOf = (node) => node.type === "MemberExpression" ? node.property.name : node.name

/** The compiler finds most of these in the other edition, but not those of a value with a wide type. */
const sameInBothEditions = {
  create: (context) => {
    const report = (node, module) =>
      context.report({ node, message: `This differs between Effect 3 and Effect 4. Use src/edition/${module}.ts.` })
    /** The variables that are tested as an Either, and the uses of members with the names of its sides. */
    const [eithers, sides] = [new Set(), []]
    return {
      MemberExpression(node) {
        const { object, property: { name = "" } } = node
        if (node.computed || /^[A-Z]/.test(object.name ?? "")) return // a module
        const [module] = editionMembers.find(([, members]) => members.test(name)) ?? []
        if (module !== undefined) report(node, module)
        if (name === "left" || name === "right") sides.push(node)
      },
      CallExpression({ arguments: [first], callee }) {
        if (callee.object?.name === "Either" && /^is(Left|Right)$/.test(callee.property.name)) eithers.add(first?.name)
      },
      BinaryExpression({ left, right }) {
        if (left.type !== "MemberExpression" || left.property.name !== "_tag") return
        if (right.value === "Right") report(left, "Sides")
        if (nameOf(left.object) === "cause" && ["Fail", "Die", "Interrupt", "Empty"].includes(right.value)) {
          report(left, "Causes")
        }
      },
      "Program:exit"() {
        for (const node of sides) {
          if (node.object.name !== undefined && eithers.has(node.object.name)) report(node, "Sides")
        }
      }
    }
  }
}

/** The names by which code could learn that it runs in a check or on a TestClock. */
const modeNames = /^(isCheck|isOnTestClock|isTestClock|asTestClock|isManual|production|onTestClock|inModel|inReplay)$/

/** Whether the parent of an expression compares it, or takes it for a condition. */
const isTested = (node) =>
  node.parent.test === node || ["BinaryExpression", "LogicalExpression", "UnaryExpression"].includes(node.parent.type)

/** A feature of durable actors calls `Mode`, so that each difference between a test and production has one place. */
const noAskingForMode = {
  create: (context) => {
    const report = (node) =>
      context.report({
        node,
        message: "Do not ask whether this runs in a check or a test. Call a member of runtime/Mode.ts, or add one."
      })
    return {
      Identifier(node) {
        const value = node.parent.property === node ? node.parent : node
        if (modeNames.test(node.name) || (node.name === "controls" && isTested(value))) report(node)
      },
      BinaryExpression(node) {
        if (node.operator === "in" && /^(hosting|isManual)$/.test(node.left.value)) report(node)
      }
    }
  }
}

export default {
  meta: { name: "house" },
  rules: {
    "no-spread-push": noSpreadPush,
    "async-takes-resume": asyncTakesResume,
    "no-asking-for-mode": noAskingForMode,
    "no-wall-clock": noWallClock,
    "same-in-both-editions": sameInBothEditions
  }
}
