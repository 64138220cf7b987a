// SPDX-License-Identifier: Apache-2.0
// The time range that the timeline shows, and the gestures that zoom and pan it. Times are in ms.

const { d3 } = globalThis;

const SPAN_MIN = 10 * 1000;
const SPAN_MAX = 90 * 24 * 3600 * 1000;
const MARGIN = 0.04; // The share of the range that lies after the present.

const clamp = (number, min, max) => Math.max(min, Math.min(max, number));

export class Viewport {
  // now(): the server's time. onchange(): the user has chosen another range.
  constructor(now, onchange) {
    Object.assign(this, { now, onchange });
    this.span = 3600 * 1000;
    this.end = undefined; // Undefined while the range follows the present.
  }

  get isLive() {
    return this.end === undefined;
  }

  get range() {
    const end = this.end ?? this.now() + this.span * MARGIN;

    return [end - this.span, end];
  }

  // Maps times to the pixels from `left` to `right`.
  scale(left, right) {
    return d3.scaleTime().domain(this.range).range([left, right]);
  }

  // A range without an end, or one that includes the present, follows the present.
  reset(span, end) {
    this.span = Math.round(clamp(span, SPAN_MIN, SPAN_MAX));
    this.end = end < this.now() ? Math.round(end) : undefined;
  }

  set(span, end) {
    this.reset(span, end);
    this.onchange();
  }

  zoom(factor) {
    const span = clamp(this.span / factor, SPAN_MIN, SPAN_MAX);

    this.set(span, this.isLive ? undefined : this.end + (span - this.span) / 2);
  }

  // Moves by a fraction of the range; a negative one moves towards the past.
  pan(share) {
    this.set(this.span, this.range[1] + share * this.span);
  }

  // Show a period with some context on both sides. Like reset(), this does not call onchange().
  fit(from, to = this.now()) {
    const context = Math.max((to - from) / 4, SPAN_MIN);

    this.reset(to - from + 2 * context, to + context);
  }

  // Dragging `element` pans. Pinching it, Ctrl with the wheel, and the wheel over `axis` zoom.
  attach(element, axis) {
    const zoom = d3.zoom().clickDistance(4);
    let base;

    zoom.filter(() => {
      const { type, target, ctrlKey, metaKey, button, touches } = d3.event;

      if (type === "mousedown") {
        return button === 0 && target.closest(".track") !== null;
      }
      // Do not zoom on a plain wheel or one-finger gesture over the lanes: those scroll them.
      return type !== "dblclick" && (axis.contains(target) || ctrlKey || metaKey || touches?.length > 1);
    });
    // Save the scale when a gesture starts and zoom relative to it, because a live range keeps
    // advancing during the gesture.
    zoom.on("start", () => {
      const left = axis.getBoundingClientRect().left - element.getBoundingClientRect().left;

      base = this.scale(left, left + axis.clientWidth);
      zoom.scaleExtent([this.span / SPAN_MAX, this.span / SPAN_MIN]);
    });
    zoom.on("zoom", () => {
      const [from, to] = d3.event.transform.rescaleX(base).domain().map(Number);

      this.set(to - from, to);
    });
    zoom.on("end", () => {
      d3.select(element).property("__zoom", d3.zoomIdentity);
      zoom.scaleExtent([0, Infinity]);
    });
    d3.select(element).call(zoom).style("touch-action", "pan-y");
    element.addEventListener("wheel", (event) => {
      if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
        event.preventDefault();
        this.pan(event.deltaX / axis.clientWidth);
      }
    }, { passive: false });
  }

  // The keys that pan and zoom.
  press(event) {
    const action = {
      ArrowLeft: () => this.pan(-0.2), ArrowRight: () => this.pan(0.2), 0: () => this.set(this.span),
      "+": () => this.zoom(2), "=": () => this.zoom(2), "-": () => this.zoom(0.5),
    }[event.key];

    if (action && !event.ctrlKey && !event.metaKey && !event.altKey) {
      event.preventDefault();
      action();
    }
  }
}
