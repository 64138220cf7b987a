a: "it\'s"
